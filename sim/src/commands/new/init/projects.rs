//! Finds the directories of a repository that have a program, and says how each is built.

use super::words::normalized;
use crate::commands::new::sources::spring;
use crate::formats::budget::Budget;
use simulator::language::syntax::encoding::decode;
use std::io::Read;
use std::path::{Path, PathBuf};

/// The files that make a directory a project, besides a project file of .NET.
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
const SKIPPED: [&str; 12] = [
    "node_modules",
    "bin",
    "obj",
    "__pycache__",
    "target",
    "build",
    "vendor",
    "venv",
    "dist",
    "test",
    "tests",
    "docs",
];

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
    DotNet,
    Other,
}

pub(super) struct Project {
    pub directory: PathBuf,
    pub language: Language,
    /// The text of its manifests in small letters. A module of a JVM's project also has that of its parent.
    manifest: String,
    /// Whether it is a program. A parent of other modules or a library has no configuration.
    pub is_program: bool,
}

/// Returns the beginning of a file, or nothing if it cannot be read or does not fit the budget.
pub(super) fn text_of(path: &Path, budget: &Budget) -> String {
    let mut bytes = Vec::new();
    if path
        .metadata()
        .is_ok_and(|file| file.is_file() && budget.allows_file(file.len().min(LARGEST) as usize))
    {
        std::fs::File::open(path).and_then(|file| file.take(LARGEST).read_to_end(&mut bytes)).ok();
    }
    decode(&bytes).text.replace("\r\n", "\n")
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

/// Returns the root and the directories below it down to some depth, the shallow ones first.
pub(super) fn directories_down_to(root: &Path, depth: usize) -> Vec<PathBuf> {
    let mut all = vec![root.to_owned()];
    let mut level = all.clone();
    for _ in 0..depth {
        let is_wanted = |path: &PathBuf| {
            let name = name_of(path);
            path.is_dir() && !path.is_symlink() && !name.starts_with('.') && !SKIPPED.contains(&name.as_str())
        };
        let below = level.iter().flat_map(|directory| entries_of(directory)).filter(is_wanted);
        level = below.take(MOST_DIRECTORIES.saturating_sub(all.len())).collect();
        all.extend(level.iter().cloned());
    }
    all
}

/// Returns the directories in which projects, Compose files and images are looked for.
pub(super) fn directories_below(root: &Path) -> Vec<PathBuf> {
    directories_down_to(root, DEEPEST)
}

/// Returns the project files of .NET in a directory.
pub(super) fn dotnet_projects(directory: &Path) -> Vec<PathBuf> {
    let is_project =
        |path: &PathBuf| path.extension().is_some_and(|ending| ending == "csproj" || ending == "fsproj");
    entries_of(directory).into_iter().filter(is_project).collect()
}

fn manifest_in(directory: &Path, budget: &Budget) -> String {
    let files = MANIFESTS.iter().map(|name| directory.join(name)).chain(dotnet_projects(directory));
    files.map(|path| text_of(&path, budget)).collect::<String>().to_ascii_lowercase()
}

/// Returns the manifest of a parent, without the part that only chooses versions.
fn inherited_from(parent: &Path, budget: &Budget) -> String {
    let manifest = manifest_in(parent, budget);
    match manifest.split_once("<dependencymanagement>").zip(manifest.split_once("</dependencymanagement>")) {
        Some(((before, _), (_, after))) => format!("{before}{after}"),
        None => manifest,
    }
}

impl Project {
    pub fn in_directory(directory: &Path, budget: &Budget) -> Project {
        let has = |name: &str| directory.join(name).is_file();
        let language = if has("pom.xml") {
            Language::Maven
        } else if has("build.gradle") || has("build.gradle.kts") {
            Language::Gradle
        } else if has("go.mod") {
            Language::Go
        } else if !dotnet_projects(directory).is_empty() {
            Language::DotNet
        } else if has("package.json") {
            Language::Node
        } else {
            Language::Other
        };
        let mut manifest = manifest_in(directory, budget);
        let is_program = match language {
            Language::Maven | Language::Gradle => {
                manifest += &inherited_from(&directory.join(".."), budget);
                spring::files_of(directory).concat().iter().any(|file| file.is_file())
                    || has("Dockerfile") && directory.join("src").is_dir()
            }
            Language::DotNet => ["sdk.web", "sdk.worker", ">exe<"].iter().any(|mark| manifest.contains(mark)),
            Language::Node => !manifest.contains("\"workspaces\"") && !has("pnpm-workspace.yaml"),
            Language::Go | Language::Other => !manifest.is_empty(),
        };
        Project { directory: directory.to_owned(), language, manifest, is_program }
    }

    pub fn is_on_jvm(&self) -> bool {
        matches!(self.language, Language::Maven | Language::Gradle)
    }

    /// Returns whether the manifest has a text in small letters.
    pub fn mentions(&self, text: &str) -> bool {
        self.manifest.contains(text)
    }

    pub fn has_kafka_client(&self) -> bool {
        CLIENTS.iter().any(|client| self.mentions(client))
    }

    pub fn is_spring_boot(&self) -> bool {
        self.is_on_jvm() && (self.mentions("spring-boot") || self.mentions("springframework.boot"))
    }
}
