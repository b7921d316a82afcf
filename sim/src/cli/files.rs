//! Finds and reads the files that the arguments of a command name.

use crate::input::parse;
use kafka::era::Era;
use simulator::language::builtin;
use simulator::language::check::eras;
use simulator::language::check::given::Given;
use simulator::language::check::validate::ValidScenario;
use simulator::language::syntax::problem::Problem;
use std::path::{Path, PathBuf};

/// The file name of the JSON Schema for scenario files. A scenario file refers to the schema by a relative path, so
/// that editors can load it without network access.
pub const SCHEMA: &str = "scenario.schema.json";

/// Reads and validates all files, including those in directories.
pub fn read_all(
    files: &[PathBuf],
    asked: Option<&Era>,
    overrides: &[eras::Override],
    set: &[Given],
) -> Result<Vec<ValidScenario>, Problem> {
    let paths = files_of(files, "scenario")?;
    paths.iter().map(|path| parse::read_with(path, asked, overrides, set)).collect()
}

/// Expands paths from the command line into a list of files. A directory expands to all JSON files below it. A path
/// that does not exist on disk may name files that are built into the program. `kind` is what error messages call the
/// files, such as "scenario".
pub fn files_of(given: &[PathBuf], kind: &str) -> Result<Vec<PathBuf>, Problem> {
    files_with_extensions(given, kind, &["json"])
}

/// Returns the given files, and the files below the given directories. Of the extensions, a directory gives only the
/// first that any of its files has.
pub fn files_with_extensions(
    given: &[PathBuf],
    kind: &str,
    extensions: &[&str],
) -> Result<Vec<PathBuf>, Problem> {
    let mut paths = Vec::new();
    for file in given {
        let file = &builtin::locate(file);
        let carried = if file.exists() { Vec::new() } else { builtin::below(file) };
        if !carried.is_empty() {
            paths.extend(carried);
        } else if file.is_dir() {
            let before = paths.len();
            for extension in extensions {
                if paths.len() == before {
                    walk(file, extension, &mut paths)?;
                }
            }
            if paths.len() == before {
                let directory = file.display();
                return Err(Problem::new(format!("the directory {directory} contains no {kind}s"))
                    .help(format!("expected a {kind} file, or a directory with .json files")));
            }
        } else {
            paths.push(file.clone());
        }
    }
    Ok(paths)
}

/// Collects every file below a directory that has this extension, sorted by name.
fn walk(directory: &Path, extension: &str, paths: &mut Vec<PathBuf>) -> Result<(), Problem> {
    let cannot =
        |error: std::io::Error| Problem::new(format!("{} cannot be read: {error}", directory.display()));
    let mut entries: Vec<PathBuf> = Vec::new();
    for entry in std::fs::read_dir(directory).map_err(cannot)? {
        entries.push(entry.map_err(cannot)?.path());
    }
    entries.sort();
    for path in entries {
        // Do not follow links to directories: a link to a parent would cause endless recursion.
        let is_link = path.symlink_metadata().is_ok_and(|metadata| metadata.is_symlink());
        if path.is_dir() && !is_link {
            walk(&path, extension, paths)?;
        } else if path.ends_with(SCHEMA) {
            // The schema file is stored next to scenarios, but is not a scenario.
        } else if path.file_name().is_some_and(|name| name.as_encoded_bytes().starts_with(b"._")) {
            // macOS stores a file's attributes in a hidden file with the same extension.
        } else if path.is_file() && path.extension().is_some_and(|own| own == extension) {
            paths.push(path);
        }
    }
    Ok(())
}
