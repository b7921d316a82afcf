//! Checks that all packages of a release, and the files that refer to them, have one version, and that the
//! packaged command has the workspace's release profile.

use crate::repository::tidy::{nothing, root};
use regex::Regex;

const MAVEN: &str = r"<artifactId>trial-junit</artifactId>\s*<version>([^<]+)";
const FILE_NAME: &str = r"trial[a-z0-9_-]*(?:-|@v| v)(\d+\.\d+\.\d+)";

/// Each file, with a pattern whose group is a version of Trial.
const VERSIONS: [(&str, &str); 10] = [
    ("packages/python/pyproject.toml", r#"(?m)^version = "([^"]+)"#),
    ("packages/npm/package.json", r#""version": "([^"]+)"#),
    ("packages/go/cluster.go", r#"const Version = "([^"]+)"#),
    ("packages/junit/pom.xml", MAVEN),
    ("packages/junit/README.md", MAVEN),
    ("sim/examples/junit/pom.xml", MAVEN),
    ("packages/junit/README.md", FILE_NAME),
    ("packages/npm/README.md", FILE_NAME),
    ("packages/go/README.md", FILE_NAME),
    ("sim/examples/go/go.mod", FILE_NAME),
];

fn read(file: &str) -> String {
    std::fs::read_to_string(root().join(file)).expect("the file exists")
}

#[test]
fn all_packages_have_one_version() {
    for manifest in [
        "Cargo.toml",
        "sim/Cargo.toml",
        "sim/allocator/Cargo.toml",
        "sim/simulator/Cargo.toml",
        "sim/supervisor/Cargo.toml",
    ] {
        assert!(read(manifest).contains("\nversion.workspace = true"), "{manifest}");
    }
    let mut others = Vec::new();
    for (file, pattern) in VERSIONS {
        let text = read(file);
        let pattern = Regex::new(pattern).expect("the pattern is valid");
        assert!(pattern.is_match(&text), "{file} names no version");
        for found in pattern.captures_iter(&text).filter(|found| &found[1] != env!("CARGO_PKG_VERSION")) {
            others.push(format!("{file}: {}", &found[1]));
        }
    }
    nothing(others, "not the version of the crates");
}

#[test]
fn the_packaged_profile_is_the_release_profile() {
    let packaged = read("sim/install.toml");
    let profile = &packaged[packaged.find("[profile.release]").expect("the file has the profile")..];
    assert!(profile.contains("[profile.release.package]"));
    // An empty line ends the last table, so the workspace has no further entry in it.
    assert!(read("Cargo.toml").contains(&format!("{profile}\n")), "copy the profile to sim/install.toml");
}
