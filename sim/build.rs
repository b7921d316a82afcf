//! Lists the files that the binary carries, for `src/builtin.rs`: a new scenario is in it without another edit.
//!
//! In a package they lie beside this file. In the repository links lead to them; where links were not checked out as links,
//! as on some Windows machines, they are found one folder above.

use std::fmt::Write;
use std::path::{Path, PathBuf};

/// Files, and folders of `.json` files, by their place in the repository.
const CARRIED: [&str; 3] = ["scenarios", "museum.json", "sim/vectors/clusters"];

fn main() {
    let package =
        PathBuf::from(std::env::var_os("CARGO_MANIFEST_DIR").expect("Cargo says where the package is"));
    let above = package.join("..");
    let root = if package.join("scenarios").is_dir() { &package } else { &above };
    let mut found = Vec::new();
    for name in CARRIED {
        let place = match name.strip_prefix("sim/") {
            Some(own) => package.join(own),
            None => root.join(name),
        };
        println!("cargo::rerun-if-changed={}", place.display());
        collect(&place, name, &["json"], &mut found);
    }
    found.sort();
    let mut list = String::from("&[\n");
    for (name, place) in found {
        writeln!(list, "    ({name:?}, include_str!({:?})),", place.display().to_string())
            .expect("a string takes all");
    }
    list += "]\n";
    let out = PathBuf::from(std::env::var_os("OUT_DIR").expect("Cargo says where to write"));
    std::fs::write(out.join("builtin.rs"), list).expect("the list is written");
    println!("cargo::rustc-env=TRIAL_SOURCES={:016x}", hash_of_sources(&package));
}

/// A hash of the code, by which the parts of a search know that one Trial has run them all. It takes in the cluster's code where that
/// lies beside this package; elsewhere that has a version of its own.
fn hash_of_sources(package: &Path) -> u64 {
    let mut found = Vec::new();
    for name in ["src", "../src"] {
        let place = package.join(name);
        if place.join("lib.rs").is_file() {
            println!("cargo::rerun-if-changed={}", place.display());
            collect(&place, name, &["rs", "tsv"], &mut found);
        }
    }
    found.sort();
    found.iter().fold(0, |hash, (_, place)| {
        let text =
            std::fs::read_to_string(place).unwrap_or_else(|error| panic!("{}: {error}", place.display()));
        xxhash_rust::xxh3::xxh3_64_with_seed(text.replace('\r', "").as_bytes(), hash)
    })
}

/// A file, or every file of these endings below a folder, with the name that it goes by.
fn collect(place: &Path, name: &str, endings: &[&str], found: &mut Vec<(String, PathBuf)>) {
    if !place.is_dir() {
        found.push((name.to_owned(), place.to_owned()));
        return;
    }
    let entries = std::fs::read_dir(place).unwrap_or_else(|error| panic!("{}: {error}", place.display()));
    for entry in entries {
        let path = entry.expect("the entry can be read").path();
        let own = path.file_name().and_then(|own| own.to_str()).expect("names are text");
        if path.is_dir()
            || path.extension().is_some_and(|extension| endings.iter().any(|ending| extension == *ending))
        {
            collect(&path, &format!("{name}/{own}"), endings, found);
        }
    }
}
