//! The files that are built into Trial, so that it needs no repository: scenarios, the results of the bug catalogue,
//! and recordings of real clusters. Each file is named by its path in the repository.
//!
//! A path that a user gives means a file on disk if there is one, and otherwise a built-in file. The extension and the
//! folder `scenarios` may be omitted (`truncation/high-watermark`).
//!
//! A debug build inside the repository reads these files at run time, so that editing one needs no rebuild. Every other
//! build embeds them (`build.rs`).

mod listing;
pub mod search_words;

use std::io::ErrorKind;
use std::path::{Component, Path, PathBuf};
use std::sync::LazyLock;

/// The folder of scenarios.
pub const SCENARIOS: &str = "scenarios";
/// The file that stores the results of running the catalogue of known Kafka bugs.
pub const MUSEUM: &str = "sim/lab/museum.json";

/// The path and text of each built-in file, sorted by path.
pub static FILES: LazyLock<Vec<(&str, &str)>> = LazyLock::new(|| {
    const EMBEDDED: &[(&str, &str)] = include!(concat!(env!("OUT_DIR"), "/builtin.rs"));
    let Some(package) = option_env!("TRIAL_READS_FILES_FROM") else { return EMBEDDED.to_vec() };
    let read = |(name, path): (String, PathBuf)| (&*name.leak(), &*listing::read(&path).leak());
    listing::builtin_files(Path::new(package)).into_iter().map(read).collect()
});

/// The short name of a scenario file: `truncation/high-watermark` for `scenarios/truncation/high-watermark.json`.
fn short_name(path: &str) -> Option<&str> {
    path.strip_prefix(SCENARIOS)?.strip_prefix('/')?.strip_suffix(".json")
}

/// The path of a scenario in the repository, given its short name.
pub fn path_of(short_name: &str) -> PathBuf {
    PathBuf::from(format!("{SCENARIOS}/{short_name}.json"))
}

/// The text of a built-in file, by its path in the repository.
pub fn text(path: &Path) -> Option<&'static str> {
    let name = name_of(path)?;
    FILES.binary_search_by_key(&name.as_str(), |(known, _)| known).ok().map(|index| FILES[index].1)
}

/// Returns the sorted paths of the built-in files in `folder` and its subfolders.
pub fn below(folder: &Path) -> Vec<PathBuf> {
    let Some(name) = name_of(folder) else { return Vec::new() };
    let is_below = |known: &str| known.strip_prefix(&name).is_some_and(|rest| rest.starts_with('/'));
    FILES.iter().filter(|(known, _)| is_below(known)).map(|(known, _)| PathBuf::from(known)).collect()
}

/// The short name (`truncation/high-watermark`) and text of each built-in scenario.
pub fn scenarios() -> impl Iterator<Item = (&'static str, &'static str)> {
    FILES.iter().filter_map(|(path, text)| Some((short_name(path)?, *text)))
}

/// Resolves a path that a user gave to a file or folder on disk, or else to a built-in one. Returns the path unchanged
/// if there is neither.
pub fn locate(given: &Path) -> PathBuf {
    if is_on_disk(given) {
        return given.to_owned();
    }
    let all = spellings(given);
    let known = all.iter().find(|path| is_on_disk(path));
    let known = known.or_else(|| all.iter().find(|path| text(path).is_some() || !below(path).is_empty()));
    known.map_or(given, PathBuf::as_path).to_owned()
}

/// Whether a path exists, even if it cannot be read.
fn is_on_disk(path: &Path) -> bool {
    !matches!(std::fs::metadata(path), Err(error) if error.kind() == ErrorKind::NotFound)
}

/// Returns the candidate paths for a file that the user named as `given`, most likely first. There are several
/// candidates because the user may omit the file extension or the `scenarios` folder.
fn spellings(given: &Path) -> Vec<PathBuf> {
    let mut all = vec![given.to_owned()];
    if given.file_name().is_none() {
        return all;
    }
    if let Some(name) = name_of(given).filter(|name| !Path::new(name).starts_with(SCENARIOS)) {
        all.push(Path::new(SCENARIOS).join(name));
    }
    let with_extension = |path: &PathBuf| {
        let mut path = path.clone();
        path.as_mut_os_string().push(".json");
        path
    };
    let is_bare = given.extension().is_none_or(|extension| extension != "json");
    let all = all.iter().flat_map(|path| [Some(path.clone()), is_bare.then(|| with_extension(path))]);
    all.flatten().collect()
}

/// Converts a relative path to text with `/` as the separator on every system. `None` if the path is absolute or
/// contains `..`.
pub fn name_of(path: &Path) -> Option<String> {
    let parts = path.components().filter(|part| *part != Component::CurDir);
    let parts: Option<Vec<&str>> = parts
        .map(|part| match part {
            Component::Normal(name) => name.to_str(),
            _ => None,
        })
        .collect();
    parts.map(|parts| parts.join("/")).filter(|name| !name.is_empty())
}
