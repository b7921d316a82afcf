//! Where output goes: colour only for a terminal. A reader who leaves early is no error; output that is lost is one.

use super::args::When;
use crate::explore::found::is_stream;
use crate::scenario::problem::Problem;
use crate::scenario::validate::Ready;
use crate::trace::layout::harmless_page;
use std::io::{Error, ErrorKind, IsTerminal, Write, stderr, stdout};
use std::path::Path;

/// Standard output and error.
pub struct Out {
    color: When,
    /// Nothing more is written: the reader left, or it cannot be written.
    gone: bool,
    lost: Option<Error>,
}

impl Out {
    /// Output that colours as asked.
    pub fn new(color: When) -> Out {
        Out { color, gone: false, lost: None }
    }

    /// Whether to colour standard output.
    pub fn color(&self) -> bool {
        self.decide(stdout().is_terminal())
    }

    /// Whether to colour standard error.
    pub fn color_errors(&self) -> bool {
        self.decide(stderr().is_terminal())
    }

    fn decide(&self, is_terminal: bool) -> bool {
        // https://no-color.org: set to anything but nothing.
        let unwanted = std::env::var_os("NO_COLOR").is_some_and(|value| !value.is_empty());
        match self.color {
            When::Always => true,
            When::Never => false,
            When::Auto => is_terminal && !unwanted,
        }
    }

    /// Writes a text. Nothing in it but our colours commands the terminal, whoever wrote it.
    pub fn text(&mut self, text: &str) {
        let text = harmless_page(text, self.color());
        self.raw(&text);
    }

    /// Writes a text for programs, as it is.
    pub fn raw(&mut self, text: &str) {
        if self.gone {
            return;
        }
        let mut stdout = stdout().lock();
        if let Err(error) = stdout.write_all(text.as_bytes()).and_then(|()| stdout.flush()) {
            self.gone = true;
            // Whoever reads a pipe may have seen enough (`| head`): the exit code stands.
            self.lost = (error.kind() != ErrorKind::BrokenPipe).then_some(error);
        }
    }

    /// What kept output from being written, if a reader would have wanted it.
    pub fn lost(&self) -> Option<Problem> {
        let error = self.lost.as_ref()?;
        Some(Problem::new(format!("standard output cannot be written: {error}")))
    }

    /// Writes a line.
    pub fn line(&mut self, text: &str) {
        self.text(&format!("{text}\n"));
    }

    /// Writes notes and warnings to standard error, one on each line.
    pub fn warnings(&self, lines: &[String]) {
        lines.iter().for_each(|line| self.error(&format!("{line}\n")));
    }

    /// Writes the notes of a scenario to standard error: what in it has no effect, and what Trial has chosen for its author.
    pub fn notes(&self, ready: &Ready) {
        ready
            .notes()
            .iter()
            .for_each(|note| self.error(&format!("note: {}: {note}\n", ready.parsed.source.name)));
    }

    /// Writes a line about an output file: to standard error if the file is a pipe or a device, which may be standard output.
    pub fn about_file(&mut self, file: &Path, line: &str) {
        if is_stream(file) { self.error(&format!("{line}\n")) } else { self.line(line) }
    }

    /// Writes to standard error.
    pub fn error(&self, text: &str) {
        let text = harmless_page(text, self.color_errors());
        let mut stderr = stderr().lock();
        // There is nobody left to tell.
        let _ = stderr.write_all(text.as_bytes());
    }
}
