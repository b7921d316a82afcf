//! Reads an input file.
//!
//! 1. Before it is read, the file is checked: it must not be a directory or larger than [`FILE_BYTES`]. If it does not
//!    exist, a built-in scenario with that name is used.
//! 2. The file must be UTF-8, or UTF-16 with a byte order mark. The error for any other gives the first invalid place.

use super::encoding::{Decoded, decode};
use super::problem::{Problem, either, list, near};
use super::source::{SESSION_MAGIC, Source};
use crate::language::builtin;
use crate::language::limits::{FILE_BYTES, SERVED_FILE_BYTES};
use kafka::config::{HIDDEN, is_secret};
use std::io::ErrorKind;
use std::path::Path as FilePath;
use std::sync::Arc;

impl Source {
    /// Reads a scenario file.
    ///
    /// # Errors
    /// If the file cannot be read, is a directory, is too large, or is not valid UTF-8 or UTF-16.
    pub fn read(path: &FilePath) -> Result<Arc<Source>, Problem> {
        Source::read_as(path, "scenario", FILE_BYTES).or_else(|problem| {
            // The file of a failed Rust test may be larger, because it has each call of the test's code.
            let larger =
                path.is_file().then(|| Source::read_as(path, "scenario", SERVED_FILE_BYTES).ok()).flatten();
            larger.filter(|source| source.text.contains(r#"{ "call": "#)).ok_or(problem)
        })
    }

    /// Reads a file of at most `largest` bytes. `kind` names the type of file in error messages.
    ///
    /// # Errors
    /// In the same cases as [`Source::read`].
    pub fn read_as(path: &FilePath, kind: &str, largest: u64) -> Result<Arc<Source>, Problem> {
        if path.as_os_str().is_empty() {
            return Err(Problem::new("the file name is empty").help(format!("expected a {kind} file")));
        }
        let path = &builtin::locate(path);
        let name = path.display().to_string();
        if kind == "scenario"
            && let Some(problem) = chapter_instead_of_scenario(path)
        {
            return Err(problem);
        }
        let metadata = match std::fs::metadata(path) {
            Ok(metadata) => metadata,
            Err(error) if error.kind() != ErrorKind::NotFound => return Err(cannot_read(&name, &error)),
            Err(error) => {
                return match builtin::text(path) {
                    Some(text) => Ok(Source::of(&name, text)),
                    None if kind == "scenario" => {
                        Err(cannot_read(&name, &error).help(suggest_built_in(&name)))
                    }
                    None => Err(cannot_read(&name, &error)),
                };
            }
        };
        if metadata.is_dir() {
            return Err(Problem::new(format!("{name} is a directory; expected a {kind} file")));
        }
        let mut bytes = Vec::new();
        // A pipe or device reports no size in advance, so the file size limit is enforced while reading.
        let file = std::fs::File::open(path).map_err(|error| cannot_read(&name, &error))?;
        std::io::Read::read_to_end(&mut std::io::Read::take(file, largest + 1), &mut bytes)
            .map_err(|error| cannot_read(&name, &error))?;
        if bytes.starts_with(SESSION_MAGIC.as_bytes()) {
            return Err(Problem::new(format!("{name} is a session file; expected a {kind} file"))
                .help("`trial replay`, `view`, `why` and `shrink` read session files"));
        }
        if bytes.len() as u64 > largest {
            let size = if metadata.is_file() { format!(": {} bytes", metadata.len()) } else { String::new() };
            return Err(Problem::new(format!("{name} is too large for a {kind}{size}"))
                .help(format!("the file size limit is {largest} bytes")));
        }
        let Decoded { text, is_utf_16, is_valid } = decode(&bytes);
        let source = Source { name, text: text.into_owned() };
        // UTF-16 without its mark can be valid UTF-8, but is then full of zeros, which no text file has.
        let is_invalid = |letter: char| letter == '\0' || !is_valid && letter == char::REPLACEMENT_CHARACTER;
        let Some(invalid) = source.text.find(is_invalid) else { return Ok(Arc::new(source)) };
        let (line, column) = source.line_and_column(invalid);
        let encoding = if is_utf_16 { "UTF-16" } else { "UTF-8" };
        Err(Problem::new(format!(
            "{}:{line}:{column}: this is not a valid character of a {encoding} text",
            source.name
        ))
        .help(format!("save the {kind} file as UTF-8, or as UTF-16 with a byte order mark")))
    }
}

fn cannot_read(name: &str, error: &std::io::Error) -> Problem {
    // A setting whose `--set` was forgotten is taken for a file.
    let name = match name.split_once('=') {
        Some((setting, value)) if is_secret(setting, value) => format!("{setting}={HIDDEN}"),
        _ => name.to_owned(),
    };
    match error.kind() {
        ErrorKind::NotFound => Problem::new(format!("{name}: there is no such file")),
        _ => Problem::new(format!("{name} cannot be read: {error}")),
    }
}

/// Returns the error for a path that names a chapter of built-in scenarios, or `None` for any other path.
fn chapter_instead_of_scenario(path: &FilePath) -> Option<Problem> {
    const MOST_LISTED: usize = 12;
    let chapter = path.strip_prefix(builtin::SCENARIOS).ok()?.to_str().filter(|name| !name.is_empty())?;
    let files = builtin::below(path);
    let all = builtin::scenarios().map(|(name, _)| name);
    let mut stories: Vec<&str> = all.filter(|name| files.contains(&builtin::path_of(name))).collect();
    if stories.is_empty() || path.is_file() {
        return None;
    }
    let count = stories.len();
    stories.truncate(MOST_LISTED);
    let problem = Problem::new(format!("`{chapter}` is a chapter, but this command takes one scenario"));
    let problem = problem.help(format!("choose one of its stories: {}", list(&stories)));
    Some(match count > MOST_LISTED {
        true => problem.help(format!("`trial course {chapter}` lists all {count}")),
        false => problem,
    })
}

/// Returns the help line for a scenario that was not found. It suggests built-in scenarios with a similar name.
fn suggest_built_in(name: &str) -> String {
    let bare = |path: &str| path.rsplit('/').next().unwrap_or(path).trim_end_matches(".json").to_owned();
    let all: Vec<(String, &str)> = builtin::scenarios().map(|(known, _)| (bare(known), known)).collect();
    match near(&bare(name), all.iter().map(|(own, _)| own.as_str())) {
        Some(own) => {
            let meant: Vec<&str> =
                all.iter().filter(|(known, _)| known == own).map(|(_, path)| *path).collect();
            let similar_names = either(&meant);
            format!("did you mean the built-in scenario {similar_names}?")
        }
        None => {
            "`trial course` lists the built-in scenarios; `trial new NAME` creates an example file".to_owned()
        }
    }
}
