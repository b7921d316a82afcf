//! Finds the directories of a repository that have a program, and says how each is built.

use super::words::normalized;
use std::io::Read;
use std::path::{Path, PathBuf};

/// The files that make a directory a project.
pub(super) const MANIFESTS: [&str; 8] = [
    "pom.xml",
    "build.gradle",
    "build.gradle.kts",
    "go.mod",
    "package.json",
    "pyproject.toml",
    "requirements.txt",
    "Cargo.toml",
];

/// The directories that have only dependencies, results of builds, and tests.
const SKIPPED: [&str; 9] =
    ["node_modules", "target", "build", "vendor", "venv", "dist", "test", "tests", "docs"];

/// How deep below the root, and in how many directories, files are looked for.
const DEEPEST: usize = 3;
const MOST_DIRECTORIES: usize = 5000;

/// The most bytes that are read of a manifest or a Dockerfile.
const LARGEST: u64 = 1 << 20;

/// Parts of the names of Kafka's client libraries.
const CLIENTS: [&str; 6] = ["kafka", "sarama", "franz-go", "faststream", "faust", "quixstreams"];

#[derive(Copy, Clone, PartialEq, Eq)]
pub(super) enum Language {
    Maven,
    Gradle,
    Go,
    Node,
    Other,
}

pub(super) struct Project {
    pub directory: PathBuf,
    pub language: Language,
    /// The text of its manifests.
    pub manifest: String,
}

/// Returns the beginning of a file, or nothing if it cannot be read.
pub(super) fn text_of(path: &Path) -> String {
    let mut bytes = Vec::new();
    if path.is_file() {
        std::fs::File::open(path).and_then(|file| file.take(LARGEST).read_to_end(&mut bytes)).ok();
    }
    String::from_utf8_lossy(&bytes).trim_start_matches('\u{feff}').replace("\r\n", "\n")
}

/// Returns the entries of a directory in the order of their names.
pub(super) fn entries_of(directory: &Path) -> Vec<PathBuf> {
    let mut all =
        Vec::from_iter(std::fs::read_dir(directory).into_iter().flatten().flatten().map(|own| own.path()));
    all.sort();
    all
}

pub(super) fn name_of(path: &Path) -> String {
    normalized(path).file_name().unwrap_or_default().to_string_lossy().into_owned()
}

/// Returns the root and the directories below it, the shallow ones first.
pub(super) fn directories_below(root: &Path) -> Vec<PathBuf> {
    let mut all = vec![root.to_owned()];
    let mut level = all.clone();
    for _ in 0..DEEPEST {
        let is_wanted = |path: &PathBuf| {
            let name = name_of(path);
            path.is_dir() && !path.is_symlink() && !name.starts_with('.') && !SKIPPED.contains(&name.as_str())
        };
        let below = level.iter().flat_map(|directory| entries_of(directory)).filter(is_wanted);
        level = below.take(MOST_DIRECTORIES).collect();
        all.extend(level.iter().cloned());
    }
    all
}

impl Project {
    pub fn in_directory(directory: &Path) -> Project {
        let has = |name: &str| directory.join(name).is_file();
        let language = if has("pom.xml") {
            Language::Maven
        } else if has("build.gradle") || has("build.gradle.kts") {
            Language::Gradle
        } else if has("go.mod") {
            Language::Go
        } else if has("package.json") {
            Language::Node
        } else {
            Language::Other
        };
        let manifest = MANIFESTS.iter().map(|name| text_of(&directory.join(name))).collect();
        Project { directory: directory.to_owned(), language, manifest }
    }

    pub fn is_on_jvm(&self) -> bool {
        matches!(self.language, Language::Maven | Language::Gradle)
    }

    /// Returns whether the project is a program. A parent of other modules or a library has no configuration.
    pub fn is_program(&self) -> bool {
        if self.is_on_jvm() {
            return !crate::new::input::spring::files_of(&self.directory).is_empty()
                || self.directory.join("Dockerfile").is_file() && self.directory.join("src").is_dir();
        }
        !self.manifest.is_empty()
    }

    /// Returns whether the manifest mentions a text. A module inherits the dependencies of its parent.
    pub fn mentions(&self, text: &str) -> bool {
        self.manifest.contains(text) || self.is_on_jvm() && self.inherited().contains(text)
    }

    /// Returns the manifest of the parent, without the part that only chooses versions.
    fn inherited(&self) -> String {
        let manifest = Project::in_directory(&self.directory.join("..")).manifest;
        match manifest
            .split_once("<dependencyManagement>")
            .zip(manifest.split_once("</dependencyManagement>"))
        {
            Some(((before, _), (_, after))) => format!("{before}{after}"),
            None => manifest,
        }
    }

    pub fn has_kafka_client(&self) -> bool {
        CLIENTS.iter().any(|client| self.mentions(client))
    }

    pub fn is_spring_boot(&self) -> bool {
        self.is_on_jvm() && (self.mentions("spring-boot") || self.mentions("springframework.boot"))
    }
}
