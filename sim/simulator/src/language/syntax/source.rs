//! The text of a scenario file, and the position of each value in it.
//!
//! [`Positions`] maps the path of every value (`steps[3].kill`) to its bytes, so that an error found after parsing can
//! show its line. It is meant for valid JSON, but tolerates any text.

use super::encoding::decode;
use kafka::rules::plain_name;
use std::fmt;
use std::ops::Range;
use std::sync::{Arc, OnceLock};

/// The name and text of an input file.
#[derive(Debug)]
pub struct Source {
    /// The file name, as given on the command line.
    pub name: String,
    /// The contents of the file.
    pub text: String,
}

/// The start of every session file. The format number and Trial's version follow on the same line.
pub const SESSION_MAGIC: &str = "trial-session ";

impl Source {
    /// Creates an input file called `name` from a text in memory, without reading the disk. A leading byte order mark
    /// is removed.
    pub fn of(name: &str, text: &str) -> Arc<Source> {
        Arc::new(Source { name: name.to_owned(), text: decode(text.as_bytes()).text.into_owned() })
    }

    /// Returns a hash of the scenario file's contents. The output of a run shows this hash to identify the file.
    pub fn hash(&self) -> u64 {
        xxhash_rust::xxh3::xxh3_64(self.text.as_bytes())
    }

    /// Returns the line and column of a byte position. Both start at 1, and columns count characters.
    pub fn line_and_column(&self, byte: usize) -> (usize, usize) {
        let mut byte = byte.min(self.text.len());
        while !self.text.is_char_boundary(byte) {
            byte -= 1;
        }
        let before = &self.text[..byte];
        let line = before.bytes().filter(|byte| *byte == b'\n').count() + 1;
        let start = before.rfind('\n').map_or(0, |newline| newline + 1);
        (line, before[start..].chars().count() + 1)
    }

    /// Returns the text of a line. Line numbers start at 1.
    pub fn line(&self, number: usize) -> &str {
        self.text.lines().nth(number - 1).unwrap_or_default()
    }

    /// Converts a serde_json position to a byte offset. Lines start at 1, and columns count bytes, with 0 before the
    /// first byte.
    pub fn byte_of(&self, line: usize, column: usize) -> usize {
        let start: usize =
            self.text.split_inclusive('\n').take(line.saturating_sub(1)).map(|line| line.len()).sum();
        (start + column).min(self.text.len())
    }
}

/// One segment of the path to a JSON value.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Segment {
    /// A segment of a JSON path that selects the value of this key in an object, such as `kill` in `steps[3].kill`.
    Key(String),
    /// A segment of a JSON path that selects the list element with this index, such as `3` in `steps[3].kill`.
    Index(usize),
}

/// A JSON path, such as `steps[3].kill`, that identifies a value or a key in an input file. Every validation error
/// contains a path, so this type is kept as small as one pointer.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Path(Arc<PathNode>);

/// The last segment of a JSON path, with a link to the path of the parent value. The full list of segments is built
/// only on demand. Validation creates a path for every value, but reads it only to report an error.
#[derive(Debug, Default)]
struct PathNode {
    last: Option<(Path, Segment)>,
    of_key: bool,
    segments: OnceLock<Vec<Segment>>,
}

impl PartialEq for PathNode {
    fn eq(&self, other: &PathNode) -> bool {
        self.last == other.last && self.of_key == other.of_key
    }
}

impl Eq for PathNode {}

impl Path {
    /// Returns the path to the value of `key` in this object.
    pub fn key(&self, key: &str) -> Path {
        self.on(Segment::Key(key.to_owned()), false)
    }

    /// Returns a JSON path that points to the name `key` in this object, and not to its value. An error with this path
    /// underlines the key.
    pub fn name(&self, key: &str) -> Path {
        self.on(Segment::Key(key.to_owned()), true)
    }

    /// Returns the path to element `index` of this list.
    pub fn index(&self, index: usize) -> Path {
        self.on(Segment::Index(index), false)
    }

    /// Returns the path of the object or list that contains this value.
    pub(crate) fn parent(&self) -> Path {
        let outer = self.segments().split_last().map_or(&[][..], |(_, outer)| outer);
        outer.iter().fold(Path::default(), |path, segment| path.on(segment.clone(), false))
    }

    fn on(&self, segment: Segment, of_key: bool) -> Path {
        let last = Some((self.clone(), segment));
        Path(Arc::new(PathNode { last, segments: OnceLock::new(), of_key: of_key || self.0.of_key }))
    }

    /// Returns the object keys and list indexes that make up this JSON path, outermost first.
    pub fn segments(&self) -> &[Segment] {
        let whole =
            |(before, last): &(Path, Segment)| [before.segments(), std::slice::from_ref(last)].concat();
        self.0.segments.get_or_init(|| self.0.last.as_ref().map(whole).unwrap_or_default())
    }
}

impl fmt::Display for Path {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Some((before, last)) = &self.0.last else { return Ok(()) };
        before.fmt(f)?;
        match last {
            Segment::Key(key) if before.0.last.is_none() => f.write_str(key),
            Segment::Key(key) => write!(f, ".{key}"),
            Segment::Index(index) => write!(f, "[{index}]"),
        }
    }
}

/// The start and end position, in bytes, of every value in a JSON file. Error messages use these positions to underline
/// an invalid value.
#[derive(Debug)]
pub struct Positions(ValueSpan);

/// The position of one JSON value in its file: the byte ranges of the value and of its key, and the positions of all
/// values nested in it.
#[derive(Debug, Default)]
pub struct ValueSpan {
    pub key: Range<usize>,
    pub value: Range<usize>,
    pub parts: Vec<(Segment, ValueSpan)>,
}

impl ValueSpan {
    /// Returns the child of this JSON value at `segment`. A path has the original name of a rule, but the file may
    /// use its other name, so both are tried.
    fn child(&self, segment: &Segment) -> Option<&ValueSpan> {
        let is_alias = |part: &Segment| match (part, segment) {
            (Segment::Key(written), Segment::Key(original)) => plain_name(original) == Some(written.as_str()),
            _ => false,
        };
        let exact = self.parts.iter().find(|(part, _)| part == segment);
        exact.or_else(|| self.parts.iter().find(|(part, _)| is_alias(part))).map(|(_, child)| child)
    }

    fn shift(&mut self, moved: &dyn Fn(usize) -> usize) {
        for bytes in [&mut self.key, &mut self.value] {
            *bytes = moved(bytes.start)..moved(bytes.end);
        }
        self.parts.iter_mut().for_each(|(_, part)| part.shift(moved));
    }
}

impl Positions {
    /// Scans a JSON text for the positions of its values.
    pub fn of(text: &str) -> Positions {
        let mut scan = Scan { bytes: text.as_bytes(), at: 0, depth: 0 };
        Positions(scan.value())
    }

    /// Replaces each byte position with the one that `moved` returns for it.
    pub fn shift(&mut self, moved: &dyn Fn(usize) -> usize) {
        self.0.shift(moved);
    }

    /// Returns the byte range in the file of the JSON value at `path`. If there is no such value, returns the range of
    /// the nearest enclosing value.
    pub fn find(&self, path: &Path) -> Range<usize> {
        let spot = self.spot(path);
        if path.0.of_key && !spot.key.is_empty() { spot.key.clone() } else { spot.value.clone() }
    }

    /// Returns the byte range in the file of the JSON value at `path`, or `None` if there is no such value.
    pub fn exactly(&self, path: &Path) -> Option<Range<usize>> {
        let mut spot = &self.0;
        for segment in path.segments() {
            spot = spot.child(segment)?;
        }
        Some(if path.0.of_key { spot.key.clone() } else { spot.value.clone() })
    }

    /// Returns the position in the file of the outermost JSON value, together with the positions of all values nested
    /// in it.
    pub fn root(&self) -> &ValueSpan {
        &self.0
    }

    fn spot(&self, path: &Path) -> &ValueSpan {
        let mut spot = &self.0;
        for segment in path.segments() {
            match spot.child(segment) {
                Some(part) => spot = part,
                // A scenario file may write `"x"` in place of the one-element list `["x"]`. Index 0 in the JSON path
                // then refers to the value `"x"` itself.
                None if *segment == Segment::Index(0) => {}
                None => break,
            }
        }
        spot
    }
}

struct Scan<'a> {
    bytes: &'a [u8],
    at: usize,
    depth: usize,
}

/// The maximum depth of nested JSON objects and lists for which the positions of values are recorded. serde_json has
/// the same nesting limit.
const DEEPEST: usize = 128;

impl Scan<'_> {
    fn peek(&self) -> u8 {
        self.bytes.get(self.at).copied().unwrap_or(0)
    }

    fn skip_space(&mut self) {
        while matches!(self.peek(), b' ' | b'\t' | b'\r' | b'\n' | b',' | b':') {
            self.at += 1;
        }
    }

    fn string(&mut self) -> Range<usize> {
        let start = self.at;
        self.at += 1;
        while self.at < self.bytes.len() {
            match self.bytes[self.at] {
                b'\\' => self.at += 2,
                b'"' => {
                    self.at += 1;
                    break;
                }
                _ => self.at += 1,
            }
        }
        self.at = self.at.min(self.bytes.len());
        start..self.at
    }

    fn value(&mut self) -> ValueSpan {
        self.skip_space();
        let start = self.at;
        let mut parts = Vec::new();
        self.depth += 1;
        match self.peek() {
            b'{' | b'[' if self.depth > DEEPEST => self.at = self.bytes.len(),
            b'{' => {
                self.at += 1;
                loop {
                    self.skip_space();
                    if self.peek() != b'"' {
                        break;
                    }
                    let key = self.string();
                    let name = serde_json::from_slice(&self.bytes[key.clone()]).unwrap_or_default();
                    let spot = self.value();
                    parts.push((Segment::Key(name), ValueSpan { key, ..spot }));
                }
                self.at = (self.at + 1).min(self.bytes.len());
            }
            b'[' => {
                self.at += 1;
                loop {
                    self.skip_space();
                    if matches!(self.peek(), b']' | b'}' | 0) {
                        break;
                    }
                    let spot = self.value();
                    parts.push((Segment::Index(parts.len()), spot));
                }
                self.at = (self.at + 1).min(self.bytes.len());
            }
            b'"' => {
                self.string();
            }
            _ => {
                while !matches!(self.peek(), b' ' | b'\t' | b'\r' | b'\n' | b',' | b':' | b']' | b'}' | 0) {
                    self.at += 1;
                }
            }
        }
        self.depth -= 1;
        ValueSpan { key: 0..0, value: start..self.at, parts }
    }
}
