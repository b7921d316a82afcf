//! An error in the user's input, with its position, the expected values and a suggested correction.
//!
//! Invalid input never causes a panic: the program prints exactly one [`Problem`] and exits with code 2. The message
//! shows and marks the offending line, unless that line is too long.

use crate::observers::trace::layout::wrapped;
use crate::scenarios::source::Source;
use miette::{GraphicalReportHandler, GraphicalTheme, LabeledSpan, MietteDiagnostic, NamedSource, Report};
use std::fmt;
use std::ops::Range;
use std::sync::Arc;

/// An error in the user's input.
#[derive(Clone, Debug)]
pub struct Problem {
    /// The main text of the error message: one sentence that says what is wrong with the user's input.
    pub what: String,
    /// A short label, such as "unknown" or "end of file". The error message prints it next to the underlined input.
    #[doc(hidden)]
    pub label: Option<&'static str>,
    /// Help lines: the expected values, a suggested name, or how to fix the error.
    #[doc(hidden)]
    pub help: Vec<String>,
    /// The position of the error in its file.
    #[doc(hidden)]
    pub place: Option<Place>,
    /// Further errors in the same file.
    #[doc(hidden)]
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
const LONGEST_LINE: usize = 200;
/// The maximum width of an error message, in characters.
const WIDTH: usize = 110;
/// The beginning of a help line that lists all valid names.
const VALID_NAMES: &str = "expected one of";

impl Problem {
    /// Creates an input error that has no position in a file.
    #[doc(hidden)]
    pub fn new(what: impl Into<String>) -> Problem {
        Problem { what: what.into(), label: None, help: Vec::new(), place: None, more: Box::default() }
    }

    /// Sets the position of the error in its source file.
    #[must_use]
    #[doc(hidden)]
    pub fn at(mut self, source: &Arc<Source>, bytes: Range<usize>) -> Problem {
        self.place = Some(Place { source: source.clone(), bytes });
        self
    }

    /// Sets the short text, such as "unknown", that the error message prints next to the underlined part of the input.
    #[must_use]
    #[doc(hidden)]
    pub fn label(mut self, label: &'static str) -> Problem {
        self.label = Some(label);
        self
    }

    /// Adds a line of advice to the error message, such as the expected values or how to fix the error.
    #[must_use]
    #[doc(hidden)]
    pub fn help(mut self, help: impl Into<String>) -> Problem {
        self.help.push(help.into());
        self
    }

    /// Combines several input errors: returns the first one, with the others attached in `more`. Of several errors with
    /// the same list of valid names, only the first keeps that list.
    ///
    /// # Panics
    /// If `problems` is empty.
    #[doc(hidden)]
    pub fn first_of(problems: impl IntoIterator<Item = Problem>) -> Problem {
        let mut problems = problems.into_iter();
        let first = problems.next().expect("there is at least one problem");
        let mut earlier_help = first.help.clone();
        let mut more = Vec::new();
        for mut problem in problems {
            problem.help.retain(|help| !(help.starts_with(VALID_NAMES) && earlier_help.contains(help)));
            earlier_help.extend(problem.help.iter().cloned());
            more.push(problem);
        }
        Problem { more: more.into(), ..first }
    }

    /// Adds advice to an error message about the unknown name `given`. The advice suggests the most similar name in
    /// `known`, or lists all names in `known` if none is similar.
    #[must_use]
    #[doc(hidden)]
    pub fn near_or_list<'a>(self, given: &str, known: impl IntoIterator<Item = &'a str>) -> Problem {
        let known: Vec<&str> = known.into_iter().collect();
        match near(given, known.iter().copied()) {
            Some(similar_name) => self.help(format!("did you mean `{similar_name}`?")),
            None if known.is_empty() => self,
            None => self.help(format!("{VALID_NAMES} {}", list(&known))),
        }
    }

    /// Formats this error in the user's input as a message for the terminal, with a trailing newline.
    pub fn render(&self, color: bool) -> String {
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
        let mut text = lines.join("\n") + "\n";
        for other in &self.more {
            for (index, line) in wrapped(&other.to_string(), WIDTH - 6).into_iter().enumerate() {
                text += if index == 0 { "also  " } else { "      " };
                text += &format!("{line}\n");
            }
        }
        text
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
