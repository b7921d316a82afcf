//! An error in the user's input, with its position, the expected values and a suggested correction.
//!
//! Invalid input never causes a panic: the program prints exactly one [`Problem`] and exits with code 2. The message
//! shows and marks the offending line, unless that line is too long.

use super::source::{Path, Source};
use crate::base::layout::wrapped;
use std::cmp::Reverse;
use std::fmt;
use std::ops::Range;
use std::sync::Arc;

/// An error in the user's input.
#[derive(Clone, Debug)]
pub struct Problem {
    /// The main text of the error message: one sentence that says what is wrong with the user's input.
    pub what: String,
    /// A short label, such as "unknown" or "end of file". The error message prints it next to the underlined input.
    pub label: Option<&'static str>,
    /// Help lines: the expected values, a suggested name, or how to fix the error.
    pub help: Vec<String>,
    /// The position of the error in its file.
    pub place: Option<Place>,
    /// Further errors in the same file.
    pub more: Box<[Problem]>,
}

/// A range of bytes in a source file.
#[derive(Clone, Debug)]
pub struct Place {
    /// The input file that contains the error.
    pub source: Arc<Source>,
    /// The byte range of the error in the source file. The range is empty if the error is at the end of the file.
    pub bytes: Range<usize>,
}

/// Source lines longer than this are not shown in an error message.
#[cfg(feature = "excerpts")]
const LONGEST_LINE: usize = 200;
/// The maximum width of an error message, in characters.
const WIDTH: usize = 110;
/// The most valid names that an error lists. Of more, it names only the nearest.
const MOST_LISTED: usize = 5;

impl Problem {
    /// Creates an input error that has no position in a file.
    pub fn new(what: impl Into<String>) -> Problem {
        Problem { what: what.into(), label: None, help: Vec::new(), place: None, more: Box::default() }
    }

    /// Sets the position of the error in its source file.
    #[must_use]
    pub fn at(mut self, source: &Arc<Source>, bytes: Range<usize>) -> Problem {
        self.place = Some(Place { source: source.clone(), bytes });
        self
    }

    /// Sets the short text, such as "unknown", that the error message prints next to the underlined part of the input.
    #[must_use]
    pub fn label(mut self, label: &'static str) -> Problem {
        self.label = Some(label);
        self
    }

    /// Adds a line of advice to the error message, such as the expected values or how to fix the error.
    #[must_use]
    pub fn help(mut self, help: impl Into<String>) -> Problem {
        self.help.push(help.into());
        self
    }

    /// Combines several input errors: returns the first one, with the others attached in `more`.
    ///
    /// # Panics
    /// If `problems` is empty.
    pub fn first_of(problems: impl IntoIterator<Item = Problem>) -> Problem {
        let mut problems = problems.into_iter();
        let first = problems.next().expect("there is at least one problem");
        Problem { more: problems.collect(), ..first }
    }

    /// Adds the nearest name in `known` to an error about the unknown name `given`, or all of them if they are few.
    #[must_use]
    pub fn near_or_list<'a>(self, given: &str, known: impl IntoIterator<Item = &'a str>) -> Problem {
        let known: Vec<&str> = known.into_iter().collect();
        if known.is_empty() { self } else { self.help(advice(given, &known)) }
    }

    /// Formats this error in the user's input as a message for the terminal, with a trailing newline.
    pub fn render(&self, color: bool) -> String {
        let mut text = self.render_first(color);
        for other in &self.more {
            for (index, line) in wrapped(&other.to_string(), WIDTH - 6).into_iter().enumerate() {
                text += if index == 0 { "also  " } else { "      " };
                text += &format!("{line}\n");
            }
        }
        text
    }

    /// Formats this error without the further ones, and without the crates that draw an excerpt of its file.
    #[cfg(not(feature = "excerpts"))]
    fn render_first(&self, _color: bool) -> String {
        let alone = Problem { help: Vec::new(), more: Box::default(), ..self.clone() };
        let mut text = format!("error: {alone}\n");
        for help in &self.help {
            text += &format!("  help: {help}\n");
        }
        text
    }

    /// Formats this error without the further ones.
    #[cfg(feature = "excerpts")]
    fn render_first(&self, color: bool) -> String {
        use miette::{
            GraphicalReportHandler, GraphicalTheme, LabeledSpan, MietteDiagnostic, NamedSource, Report,
        };
        let mut diagnostic = MietteDiagnostic::new(self.what.clone());
        let mut position = String::new();
        let mut shown = None;
        if let Some(place) = &self.place {
            let (line, column) = place.source.line_and_column(place.bytes.start);
            position = format!("{}:{line}:{column}", place.source.name);
            if place.source.line(line).len() <= LONGEST_LINE && place.bytes.end <= place.source.text.len() {
                let label = self.label.unwrap_or("here").to_owned();
                let span = place.bytes.start..place.bytes.end;
                diagnostic = diagnostic.with_label(LabeledSpan::at(span, label));
                shown = Some(NamedSource::new(place.source.name.clone(), place.source.text.clone()));
            }
        }
        if shown.is_none() && !position.is_empty() {
            diagnostic.message = format!("{position}: {}", self.what);
        }
        if !self.help.is_empty() {
            // Wrap the error's help text only at spaces, so that a name such as `broker-1` is not split and can be
            // copied.
            let lines = self.help.iter().flat_map(|help| help.split('\n'));
            let lines: Vec<String> = lines.flat_map(|line| wrapped(line, WIDTH - 12)).collect();
            diagnostic = diagnostic.with_help(lines.join("\n"));
        }
        let theme = if color { GraphicalTheme::unicode() } else { GraphicalTheme::unicode_nocolor() };
        let handler = GraphicalReportHandler::new_themed(theme).with_width(WIDTH).with_links(false);
        let report = match shown {
            Some(source) => Report::from(diagnostic).with_source_code(source),
            None => Report::from(diagnostic),
        };
        let mut text = String::new();
        let rendered = handler.render_report(&mut text, report.as_ref());
        rendered.expect("writing to a string does not fail");
        // The diagnostics library `miette` starts the message with a symbol. Replace that symbol with `error:`, which
        // users and scripts search for.
        let text = text.replacen('×', "error:", 1);
        let text = text.trim_start();
        let lines: Vec<&str> = text.lines().map(str::trim_end).filter(|line| !line.is_empty()).collect();
        lines.join("\n") + "\n"
    }
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(place) = &self.place {
            let (line, column) = place.source.line_and_column(place.bytes.start);
            write!(f, "{}:{line}:{column}: ", place.source.name)?;
        }
        f.write_str(&self.what)?;
        for help in &self.help {
            write!(f, "; {help}")?;
        }
        self.more.iter().try_for_each(|other| write!(f, "\n{other}"))
    }
}

impl std::error::Error for Problem {}

/// Returns the known name closest to `given`, if their edit distance is at most a third of that name's length.
pub fn near<'a>(given: &str, known: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let lower = given.to_lowercase();
    let length = lower.chars().count();
    known
        .into_iter()
        // The distance is at least the difference of the lengths, and is costly to compute for a long text.
        .filter(|name| length <= 2 * name.len() + 1)
        .map(|name| (strsim::damerau_levenshtein(&lower, &name.to_lowercase()), name))
        .filter(|(distance, name)| *distance <= name.chars().count().max(3) / 3)
        .min_by_key(|(distance, _)| *distance)
        .map(|(_, name)| name)
}

/// Returns the advice for the unknown name `given`: the name in `known` of which it is a misspelling, or else the
/// nearest one. A choice among only a few names is spelled out instead.
fn advice(given: &str, known: &[&str]) -> String {
    if let Some(similar) = near(given, known.iter().copied()) {
        return format!("did you mean `{similar}`?");
    }
    match nearest(given, known) {
        Some(nearest) if known.len() > MOST_LISTED => {
            format!("the nearest of the {} valid names is `{nearest}`", known.len())
        }
        _ => format!("expected one of {}", list(known)),
    }
}

/// Returns the known name that has the most in common with `given`, however little that is. Of two such names, it
/// returns the one with the smaller edit distance.
fn nearest<'a>(given: &str, known: &[&'a str]) -> Option<&'a str> {
    /// The most characters of `given` that are compared, because the edit distance is costly for a long text.
    const MOST_COMPARED: usize = 80;
    let given: String = given.to_lowercase().chars().take(MOST_COMPARED).collect();
    let rank = |name: &&str| {
        let name = name.to_lowercase();
        // This measure counts shared pairs of letters, so it finds a name with the same words in another order.
        let thousandths_shared = (strsim::sorensen_dice(&given, &name) * 1000.0) as u32;
        (Reverse(thousandths_shared), strsim::damerau_levenshtein(&given, &name))
    };
    known.iter().copied().min_by_key(rank)
}

/// Formats names as a list: `a`, `b`, `c`.
pub fn list<T: AsRef<str>>(names: &[T]) -> String {
    names.iter().map(|name| format!("`{}`", name.as_ref())).collect::<Vec<_>>().join(", ")
}

/// Formats names as alternatives: `a`, `b` or `c`.
pub fn either(names: &[&str]) -> String {
    let names: Vec<String> = names.iter().map(|name| format!("`{name}`")).collect();
    match names.split_last() {
        Some((last_name, others)) if !others.is_empty() => {
            let other_names = others.join(", ");
            format!("{other_names} or {last_name}")
        }
        _ => names.concat(),
    }
}

/// An error in an input file, with the JSON path to the value that caused it.
pub type Found = (Path, Problem);
