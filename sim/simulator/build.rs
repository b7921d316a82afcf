//! Embeds the built-in files, such as scenarios, for `src/language/builtin/`, and computes a hash of the source
//! code.

#[path = "src/language/builtin/listing.rs"]
mod listing;

use std::env;
use std::fmt::Write;
use std::path::{Path, PathBuf};

fn main() {
    let package = PathBuf::from(env::var_os("CARGO_MANIFEST_DIR").expect("Cargo sets CARGO_MANIFEST_DIR"));
    let mut list = String::from("&[\n");
    if is_debug_build_in_repository(&package) {
        println!("cargo::rustc-env=TRIAL_READS_FILES_FROM={}", package.display());
    } else {
        listing::locations(&package).iter().for_each(|(_, path)| watch(path));
        for (name, path) in listing::builtin_files(&package) {
            writeln!(list, "    ({name:?}, include_str!({:?})),", path.display().to_string())
                .expect("writing to a string cannot fail");
        }
    }
    list += "]\n";
    let out = PathBuf::from(env::var_os("OUT_DIR").expect("Cargo sets OUT_DIR"));
    std::fs::write(out.join("builtin.rs"), list).expect("the list can be written");
    println!("cargo::rustc-env=TRIAL_SOURCES={:016x}", hash_of_sources(&package));
}

fn watch(path: &Path) {
    println!("cargo::rerun-if-changed={}", path.display());
}

/// Returns whether this is a debug build inside the project's repository, for a target other than WebAssembly. The
/// repository is recognized by the variable `TRIAL_REPOSITORY`, which `.cargo/config.toml` sets.
fn is_debug_build_in_repository(package: &Path) -> bool {
    println!("cargo::rerun-if-env-changed=TRIAL_REPOSITORY");
    let has_value = |name: &str, value: &str| env::var_os(name).is_some_and(|own| own == value);
    let in_repository = env::var_os("TRIAL_REPOSITORY").and_then(|path| Path::new(&path).canonicalize().ok());
    has_value("PROFILE", "debug")
        && !has_value("CARGO_CFG_TARGET_FAMILY", "wasm")
        && in_repository
            .is_some_and(|path| package.canonicalize().is_ok_and(|own| own == path.join("sim/simulator")))
}

/// Returns a hash of the source code, excluding test files. The command `trial sum` merges the results of a search that
/// was run in parts. It uses this hash to check that the same build produced all parts.
///
/// The source of `trial-kafka` is included if this package is in the repository. A published `trial-kafka` is
/// identified by its version instead.
fn hash_of_sources(package: &Path) -> u64 {
    let mut found = Vec::new();
    for name in ["src", "../../src"] {
        let path = package.join(name);
        if path.join("lib.rs").is_file() {
            listing::collect(&path, name, &["rs", "tsv"], &mut found);
        }
    }
    found.retain(|(name, _)| !name.contains("tests"));
    found.sort();
    found.iter().fold(0, |hash, (_, path)| {
        watch(path);
        xxhash_rust::xxh3::xxh3_64_with_seed(listing::read(path).replace('\r', "").as_bytes(), hash)
    })
}
