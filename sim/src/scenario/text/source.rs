//! The text of a scenario file and where things stand in it.
//!
//! 1. The file is looked at before it is read: no directory, not larger than [`LARGEST`]. Where there is none, one that the
//!    binary carries may be meant.
//! 2. Its bytes must be UTF-8, or UTF-16; the first that are not UTF-8 are named by position. A byte order mark is skipped.
//! 3. [`Positions`] maps the path of every value (`steps[3].kill`) to its bytes, so that a problem found long after
//!    parsing still has its line. It is made only of text that serde_json has accepted, and is forgiving otherwise.

use crate::builtin;
use crate::scenario::problem::{Problem, either, near};
use std::fmt;
use std::io::ErrorKind;
use std::ops::Range;
use std::path::Path as FilePath;
use std::sync::{Arc, OnceLock};

/// No scenario file is larger.
pub use crate::limits::FILE_BYTES as LARGEST;

/// A file's text.
#[derive(Debug)]
pub struct Source {
    /// Its name, as given on the command line.
    pub name: String,
    /// What stands in it.
    pub text: String,
}

impl Source {
    /// Reads a file.
    ///
    /// # Errors
    /// If it cannot be read, is no file, too large, or not UTF-8.
    pub fn read(path: &FilePath) -> Result<Arc<Source>, Problem> {
        Source::read_as(path, "scenario", LARGEST)
    }

    /// Reads a file of some kind, of so many bytes at most.
    ///
    /// # Errors
    /// As [`Source::read`].
    pub fn read_as(path: &FilePath, kind: &str, largest: u64) -> Result<Arc<Source>, Problem> {
        if path.as_os_str().is_empty() {
            return Err(Problem::new("the name of a file is empty").help(format!("expected a {kind} file")));
        }
        let path = &builtin::locate(path);
        let name = path.display().to_string();
        let metadata = match (std::fs::metadata(path), builtin::text(path)) {
            (Err(error), Some(text)) if error.kind() == ErrorKind::NotFound => {
                return Ok(Source::of(&name, text));
            }
            (metadata, _) => metadata.map_err(|error| match (error.kind(), kind) {
                (ErrorKind::NotFound, "scenario") => cannot_read(&name, &error).help(near_by(&name)),
                _ => cannot_read(&name, &error),
            })?,
        };
        if metadata.is_dir() {
            return Err(Problem::new(format!("{name} is a directory; expected a {kind} file")));
        }
        if metadata.len() > largest {
            let size = metadata.len();
            return Err(Problem::new(format!("{name} is too large for a {kind}: {size} bytes"))
                .help(format!("at most {largest} bytes are read")));
        }
        let mut bytes = Vec::new();
        // A pipe or device tells no size: the limit holds for what is read, too.
        let file = std::fs::File::open(path).map_err(|error| cannot_read(&name, &error))?;
        std::io::Read::read_to_end(&mut std::io::Read::take(file, largest + 1), &mut bytes)
            .map_err(|error| cannot_read(&name, &error))?;
        if bytes.len() as u64 > largest {
            return Err(Problem::new(format!("{name} is too large for a {kind}"))
                .help(format!("at most {largest} bytes are read")));
        }
        if let Some(units) = utf_16(&bytes) {
            let odd = (bytes.len() % 2 == 1).then_some(Err(()));
            let text = char::decode_utf16(units)
                .map(|one| one.map_err(drop))
                .chain(odd)
                .collect::<Result<String, ()>>();
            return text.map(|text| Source::of(&name, &text)).map_err(|()| {
                Problem::new(format!("{name} begins as UTF-16, and not all of it is"))
                    .help("is it cut short? Save it as UTF-8")
            });
        }
        match String::from_utf8(bytes) {
            Ok(text) => Ok(Source::of(&name, &text)),
            Err(error) => {
                let valid = error.utf8_error().valid_up_to();
                let bytes = error.into_bytes();
                let text = String::from_utf8_lossy(&bytes[..valid]).into_owned();
                let source = Source { name, text };
                let (line, column) = source.line_and_column(valid);
                Err(Problem::new(format!(
                    "{}:{line}:{column}: byte {valid} (0x{:02x}) is not UTF-8",
                    source.name, bytes[valid]
                ))
                .help(format!("a {kind} file is JSON, encoded in UTF-8 or UTF-16")))
            }
        }
    }

    /// A text that has been read. A byte order mark at its beginning is no part of it.
    pub fn of(name: &str, text: &str) -> Arc<Source> {
        let text = text.strip_prefix('\u{feff}').unwrap_or(text);
        Arc::new(Source { name: name.to_owned(), text: text.to_owned() })
    }

    /// The hash by which runs name the file.
    pub fn hash(&self) -> u64 {
        xxhash_rust::xxh3::xxh3_64(self.text.as_bytes())
    }

    /// Line and column, both from 1, columns in characters.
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

    /// The text of a line, from 1.
    pub fn line(&self, number: usize) -> &str {
        self.text.lines().nth(number - 1).unwrap_or_default()
    }

    /// The byte that serde_json calls so: lines from 1, columns in bytes, 0 before the first.
    pub fn byte_of(&self, line: usize, column: usize) -> usize {
        let start: usize =
            self.text.split_inclusive('\n').take(line.saturating_sub(1)).map(|line| line.len()).sum();
        (start + column).min(self.text.len())
    }
}

/// The units of a text in UTF-16, as Windows saves it. Without a mark it is known by its first character, which in JSON is one
/// of ASCII.
fn utf_16(bytes: &[u8]) -> Option<impl Iterator<Item = u16> + '_> {
    let big = match *bytes.first_chunk::<2>()? {
        [0xff, 0xfe] => false,
        [0xfe, 0xff] => true,
        [one, 0] if one > 0 => false,
        [0, one] if one > 0 => true,
        _ => return None,
    };
    let pairs = bytes.chunks_exact(2).map(|pair| [pair[0], pair[1]]);
    Some(pairs.map(move |pair| if big { u16::from_be_bytes(pair) } else { u16::from_le_bytes(pair) }))
}

fn cannot_read(name: &str, error: &std::io::Error) -> Problem {
    match error.kind() {
        ErrorKind::NotFound => Problem::new(format!("{name}: there is no such file")),
        _ => Problem::new(format!("{name} cannot be read: {error}")),
    }
}

/// What may be meant by the name of a scenario that is nowhere.
fn near_by(name: &str) -> String {
    let bare = |path: &str| path.rsplit('/').next().unwrap_or(path).trim_end_matches(".json").to_owned();
    let all: Vec<(String, &str)> = builtin::scenarios().map(|(known, _)| (bare(known), known)).collect();
    match near(&bare(name), all.iter().map(|(own, _)| own.as_str())) {
        Some(own) => {
            let meant: Vec<&str> =
                all.iter().filter(|(known, _)| known == own).map(|(_, path)| *path).collect();
            format!("did you mean {}, which is built in?", either(&meant))
        }
        None => {
            "`trial course` lists what is built in; `trial new NAME` writes a file to begin with".to_owned()
        }
    }
}

/// One step on the way to a value.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Segment {
    /// The value of a key.
    Key(String),
    /// An element of a list.
    Index(usize),
}

/// The way to a value in a file, or to the key of that value: no larger than a pointer, for it goes with every problem.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Path(Arc<Way>);

/// Checking a file makes a path for every value, and reads none unless there is a problem. So a path only points to the one before.
#[derive(Debug, Default)]
struct Way {
    last: Option<(Path, Segment)>,
    of_key: bool,
    segments: OnceLock<Vec<Segment>>,
}

impl PartialEq for Way {
    fn eq(&self, other: &Way) -> bool {
        self.last == other.last && self.of_key == other.of_key
    }
}

impl Eq for Way {}

impl Path {
    /// The value of `key` in this.
    pub fn key(&self, key: &str) -> Path {
        self.on(Segment::Key(key.to_owned()), false)
    }

    /// The key `key` in this, where the key itself is wrong and not what stands under it.
    pub fn name(&self, key: &str) -> Path {
        self.on(Segment::Key(key.to_owned()), true)
    }

    /// The element `index` of this.
    pub fn index(&self, index: usize) -> Path {
        self.on(Segment::Index(index), false)
    }

    fn on(&self, segment: Segment, of_key: bool) -> Path {
        let last = Some((self.clone(), segment));
        Path(Arc::new(Way { last, segments: OnceLock::new(), of_key: of_key || self.0.of_key }))
    }

    /// The way, step by step.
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

/// A problem that was found, and the way to what it is about.
pub type Found = (Path, Problem);

/// Where every value of a file stands.
#[derive(Debug)]
pub struct Positions(Spot);

/// A value's bytes, and those of its parts.
#[derive(Debug, Default)]
pub(super) struct Spot {
    pub key: Range<usize>,
    pub value: Range<usize>,
    pub parts: Vec<(Segment, Spot)>,
}

impl Positions {
    /// Of a text that is JSON.
    pub fn of(text: &str) -> Positions {
        let mut scan = Scan { bytes: text.as_bytes(), at: 0, depth: 0 };
        Positions(scan.value())
    }

    /// The bytes of what `path` leads to, or of the nearest value around it.
    pub fn find(&self, path: &Path) -> Range<usize> {
        let spot = self.spot(path);
        if path.0.of_key && !spot.key.is_empty() { spot.key.clone() } else { spot.value.clone() }
    }

    /// The bytes of what `path` leads to, if the text has it.
    pub(super) fn exactly(&self, path: &Path) -> Option<Range<usize>> {
        let mut spot = &self.0;
        for segment in path.segments() {
            spot = &spot.parts.iter().find(|(part, _)| part == segment)?.1;
        }
        Some(if path.0.of_key { spot.key.clone() } else { spot.value.clone() })
    }

    /// The outermost value.
    pub(super) fn root(&self) -> &Spot {
        &self.0
    }

    fn spot(&self, path: &Path) -> &Spot {
        let mut spot = &self.0;
        for segment in path.segments() {
            match spot.parts.iter().find(|(part, _)| part == segment) {
                Some((_, part)) => spot = part,
                // A list of one may stand without its brackets.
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

/// Nothing stands deeper: serde_json reads no further either.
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

    fn value(&mut self) -> Spot {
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
                    parts.push((Segment::Key(name), Spot { key, ..spot }));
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
        Spot { key: 0..0, value: start..self.at, parts }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_value_knows_where_it_stands() {
        let text = "{\n  \"a\": [1, {\"b\\\"c\": \"d\"}],\n  \"e\": {}\n}";
        let positions = Positions::of(text);
        let inner = Path::default().key("a").index(1).key("b\"c");
        let its_key = Path::default().key("a").index(1).name("b\"c");
        assert_eq!(&text[positions.find(&inner)], "\"d\"");
        assert_eq!(&text[positions.find(&its_key)], "\"b\\\"c\"");
        assert_eq!(&text[positions.find(&Path::default().key("a").index(0))], "1");
        assert_eq!(&text[positions.find(&Path::default().key("e").key("nowhere"))], "{}");
        assert_eq!(inner.to_string(), "a[1].b\"c");
        let source = Source::of("x", text);
        assert_eq!(source.line_and_column(positions.find(&its_key).start), (2, 13));
        assert_eq!(source.byte_of(2, 8), 10);
    }

    #[test]
    fn a_text_is_the_same_in_every_encoding() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("x.json");
        let text = "{ \"title\": \"größte Überweisung € 🦀\" }\r\n";
        let read = |bytes: &[u8]| {
            std::fs::write(&path, bytes).unwrap();
            Source::read(&path).map(|source| source.text.clone())
        };
        for mark in ["", "\u{feff}"] {
            let marked = format!("{mark}{text}");
            let units =
                |bytes: fn(u16) -> [u8; 2]| marked.encode_utf16().flat_map(bytes).collect::<Vec<u8>>();
            for bytes in [marked.clone().into_bytes(), units(u16::to_le_bytes), units(u16::to_be_bytes)] {
                assert_eq!(read(&bytes).unwrap(), text);
            }
            let cut = units(u16::to_le_bytes);
            let problem = read(&cut[..cut.len() - 1]).unwrap_err().to_string();
            assert!(problem.contains("begins as UTF-16, and not all of it is"), "{problem}");
        }
    }

    #[test]
    fn a_scan_of_anything_ends() {
        let deep = "[".repeat(100_000);
        for text in
            [&*deep, "", "{", "[", "[1,", "{\"a", "{\"a\":", "}", "]]", "{]", "[}", "\"\\", "{\"a\" 1}"]
        {
            let _ = Positions::of(text);
        }
    }
}
