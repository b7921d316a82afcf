//! Standard output and standard error, with colours only on a terminal. A closed pipe is not an error; any other write
//! failure is.

use super::name::in_commands;
use crate::commands::search::found::is_stream;
use clap::ValueEnum;
use simulator::base::layout::{harmless_page, page, wrapped};
use simulator::language::check::validate::ValidScenario;
use simulator::language::grammar::parsed::PLAYED_BUT_NOT_JUDGED;
use simulator::language::syntax::problem::Problem;
use std::io::{Error, ErrorKind, IsTerminal, Write, stderr, stdout};
use std::path::Path;
use std::sync::{Arc, Mutex};

/// When to use colours in the output.
#[derive(Copy, Clone, PartialEq, Eq, Debug, ValueEnum)]
pub enum When {
    /// Use colours on a terminal, unless NO_COLOR is set.
    Auto,
    /// Always use colours.
    Always,
    /// Never use colours.
    Never,
}

/// The writer for the program's standard output and standard error.
pub struct Out {
    color: When,
    /// Whether standard output is closed or has failed. Nothing more is written to it then.
    gone: bool,
    lost: Option<Error>,
    /// The reason of the first run that was printed without a verdict.
    not_judged: Option<Problem>,
    /// The text of both streams, if it is collected instead of written.
    captured: Option<Arc<Mutex<String>>>,
}

impl Out {
    /// Creates the writer for standard output and standard error. `color` is the value of the `--color` option.
    pub fn new(color: When) -> Out {
        Out { color, gone: false, lost: None, not_judged: None, captured: None }
    }

    /// Creates a writer that collects the text of both streams for [`Out::into_text`].
    pub(crate) fn captured() -> Out {
        Out { captured: Some(Arc::default()), ..Out::new(When::Never) }
    }

    pub(crate) fn into_text(self) -> String {
        self.captured.as_ref().and_then(|text| text.lock().ok()).map(|text| text.clone()).unwrap_or_default()
    }

    /// Returns a second writer, with which another thread can print to standard error.
    pub(crate) fn for_warnings(&self) -> Out {
        Out { captured: self.captured.clone(), ..Out::new(self.color) }
    }

    /// Collects `text` if this writer does that. Returns whether it does.
    fn capture(&self, text: &str) -> bool {
        self.captured.as_ref().and_then(|all| all.lock().ok()).map(|mut all| all.push_str(text)).is_some()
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
        // https://no-color.org: any non-empty value turns colours off.
        let unwanted = std::env::var_os("NO_COLOR").is_some_and(|value| !value.is_empty());
        match self.color {
            When::Always => true,
            When::Never => false,
            When::Auto => is_terminal && !unwanted,
        }
    }

    /// Writes text to standard output. All control sequences except Trial's own colours are escaped.
    pub fn text(&mut self, text: &str) {
        let text = in_commands(text);
        let text = harmless_page(&text, self.color());
        self.raw(&text);
    }

    /// Writes machine-readable text to standard output, without escaping.
    pub fn raw(&mut self, text: &str) {
        if self.gone || self.capture(text) {
            return;
        }
        let mut stdout = stdout().lock();
        if let Err(error) = stdout.write_all(text.as_bytes()).and_then(|()| stdout.flush()) {
            self.gone = true;
            // The reader of a pipe may exit early (`| head`). That does not change the exit code.
            self.lost = (error.kind() != ErrorKind::BrokenPipe).then_some(error);
        }
    }

    /// Returns the error that prevented writing to standard output, unless it was a closed pipe.
    pub fn lost(&self) -> Option<Problem> {
        let error = self.lost.as_ref()?;
        Some(Problem::new(format!("standard output cannot be written: {error}")))
    }

    /// Makes the command end with an error, if a run that it prints has a `reason` not to be judged.
    pub fn not_judged(&mut self, reason: Option<&Problem>) {
        self.not_judged = self.not_judged.take().or_else(|| reason.cloned());
    }

    /// Returns the error for the first run that was not judged.
    pub fn why_not_judged(&self) -> Option<Problem> {
        let reason = self.not_judged.clone()?;
        Some(reason.help(PLAYED_BUT_NOT_JUDGED))
    }

    /// Writes a line.
    pub fn line(&mut self, text: &str) {
        self.text(&format!("{text}\n"));
    }

    /// Writes notes and warnings to standard error, one on each line.
    pub fn warnings(&self, lines: &[String]) {
        lines.iter().for_each(|line| self.error(&format!("{line}\n")));
    }

    /// Writes remarks about a valid scenario file to standard error: which parts of the file have no effect, and which
    /// values Trial chose because the file gives none.
    pub fn notes(&self, ready: &ValidScenario) {
        let file_name = &ready.parsed.source.name;
        ready.notes().iter().for_each(|note| self.error(&format!("note: {file_name}: {note}\n")));
    }

    /// Writes to standard error why a file may differ from its verdict, if a run of it has a [`possible_cause`].
    ///
    /// [`possible_cause`]: simulator::runner::compare::possible_cause
    pub fn possible_cause(&self, ready: &ValidScenario, cause: Option<&str>) {
        if let Some(cause) = cause {
            let note = format!("note: {}: {cause}", ready.parsed.source.name);
            self.warnings(&[wrapped(&note, page() - 6).join("\n      ")]);
        }
    }

    /// Prints a status message about a file that the command writes. The message normally goes to standard output. If
    /// the file is a pipe or a device, standard error is used instead. This keeps the message out of the file's
    /// contents.
    pub fn about_file(&mut self, file: &Path, line: &str) {
        if is_stream(file) { self.error(&format!("{line}\n")) } else { self.line(line) }
    }

    /// Writes to standard error.
    pub fn error(&self, text: &str) {
        let text = in_commands(text);
        let text = harmless_page(&text, self.color_errors());
        if self.capture(&text) {
            return;
        }
        let mut stderr = stderr().lock();
        // A failure to write to standard error cannot be reported anywhere.
        let _ = stderr.write_all(text.as_bytes());
    }
}
