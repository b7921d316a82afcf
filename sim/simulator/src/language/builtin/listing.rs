//! Finds the built-in files on disk. `build.rs` includes this module too.

use std::path::{Path, PathBuf};

/// The files and folders that are built into the executable: the path of each in the repository, and in the package
/// `trial-simulator`. From a folder, the `.json` files are included.
const BUILT_IN: [(&str, &str); 3] = [
    ("scenarios", "scenarios"),
    ("sim/lab/museum.json", "museum.json"),
    ("sim/vectors/clusters", "recordings"),
];

/// Returns the name and the path on disk of each file or folder that is built into the executable. `package` is the
/// directory of the Cargo package that is compiled.
///
/// A published package contains the files themselves. In the repository, the package directory has symbolic links to
/// them. Without those links, as on some Windows machines, the files of the repository are used.
pub fn locations(package: &Path) -> [(&'static str, PathBuf); 3] {
    let has_own = package.join("scenarios").is_dir();
    BUILT_IN
        .map(|(name, own)| (name, if has_own { package.join(own) } else { package.join("../..").join(name) }))
}

/// The name and location of each built-in file, sorted by name.
pub fn builtin_files(package: &Path) -> Vec<(String, PathBuf)> {
    let mut found = Vec::new();
    for (name, path) in locations(package) {
        collect(&path, name, &["json"], &mut found);
    }
    found.sort();
    found
}

/// Adds the file at `path` to the list `found`. If `path` is a folder, searches it recursively and adds every file that
/// has one of the given `extensions`.
pub fn collect(path: &Path, name: &str, extensions: &[&str], found: &mut Vec<(String, PathBuf)>) {
    if !path.is_dir() {
        return found.push((name.to_owned(), path.to_owned()));
    }
    for entry in std::fs::read_dir(path).unwrap_or_else(|error| panic!("{}: {error}", path.display())) {
        let path = entry.expect("the directory entry can be read").path();
        let file_name = path.file_name().unwrap_or_default().to_string_lossy();
        if path.is_dir() || extensions.iter().any(|wanted| path.extension().is_some_and(|own| own == *wanted))
        {
            collect(&path, &format!("{name}/{file_name}"), extensions, found);
        }
    }
}

/// The text of a file of the repository. Bytes that are not UTF-8 are replaced.
pub fn read(path: &Path) -> String {
    let bytes = std::fs::read(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
    String::from_utf8_lossy(&bytes).into_owned()
}
