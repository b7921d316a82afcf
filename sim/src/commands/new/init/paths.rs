//! Finds out where a file of a container is on the owner's machine.

use super::containers::{Mount, MountSource};
use super::dockerfile::{Copy, Dockerfile, Origin, Run, Stage};
use super::words::normalized;
use crate::formats::shell::words_of_part;
use std::cell::Cell;
use std::path::{Path, PathBuf};

/// The most copies that are followed for one path. Stages can copy from each other many times.
const MOST_STEPS: usize = 1000;

/// The options of `go build` that are followed by a value.
const GO_OPTIONS: [&str; 9] =
    ["-o", "-tags", "-ldflags", "-gcflags", "-mod", "-installsuffix", "-buildmode", "-p", "-C"];

/// What is at a path of a container.
pub(super) enum Located {
    /// A path of the machine. It need not exist, because a build may create it.
    File(PathBuf),
    /// A program that `go build` makes in this directory of the machine, with these options and packages.
    GoProgram { directory: PathBuf, arguments: Vec<String> },
}

pub(super) struct Files<'a> {
    dockerfile: &'a Dockerfile,
    mounts: &'a [Mount],
    steps: Cell<usize>,
}

/// Returns whether a name fits a pattern in which the first `*` stands for any text.
fn fits(pattern: &str, name: &str) -> bool {
    pattern
        .split_once('*')
        .map_or(pattern == name, |(start, end)| name.starts_with(start) && name.ends_with(end))
}

/// Returns the paths of a copy's origin that may be at `rest` below its target.
fn sources_of(copy: &Copy, rest: &Path) -> Vec<PathBuf> {
    let mut paths = Vec::new();
    for source in copy.sources.iter().map(Path::new) {
        let pattern = source.file_name().unwrap_or_default().to_string_lossy();
        // A file is copied into a directory, and a directory's contents are.
        if !pattern.is_empty() && fits(&pattern, &rest.to_string_lossy()) {
            paths.push(source.with_file_name(rest));
        }
        paths.push(if pattern.contains('*') { source.with_file_name(rest) } else { source.join(rest) });
    }
    paths
}

/// Returns the arguments of the `go build` that creates a program, without its option `-o`.
fn go_arguments(run: &Run, program: &Path) -> Option<Vec<String>> {
    run.text.split(['&', ';']).find_map(|command| {
        let mut words = words_of_part(command.split_once("go build")?.1)?.into_iter();
        let mut output = None;
        let mut options = Vec::new();
        let mut packages = Vec::new();
        while let Some(word) = words.next() {
            let (name, value) = word
                .split_once('=')
                .map_or((word.as_str(), None), |(name, own)| (name, Some(own.to_owned())));
            let value = value.or_else(|| GO_OPTIONS.contains(&name).then(|| words.next())?);
            match name {
                "-o" => output = value,
                "-tags" => options.extend([name.to_owned(), value?]),
                _ if name.starts_with('-') => {}
                _ => packages.push(word.clone()),
            }
        }
        let of_package = || {
            let package = Path::new(packages.first()?);
            package.file_stem().map(|name| name.to_string_lossy().into_owned())
        };
        // Without an output and a package, the program has the name of the module, which is not known here.
        let is_program = match output.or_else(of_package) {
            Some(output) => normalized(&run.directory.join(output)) == program,
            None => program.parent() == Some(&run.directory),
        };
        is_program.then(|| [options, packages].concat())
    })
}

impl<'a> Files<'a> {
    pub fn new(dockerfile: &'a Dockerfile, mounts: &'a [Mount]) -> Files<'a> {
        Files { dockerfile, mounts, steps: Cell::new(0) }
    }

    /// `path` is absolute.
    pub fn locate(&self, path: &Path) -> Option<Located> {
        self.steps.set(0);
        let path = normalized(path);
        let mounted = self.mounts.iter().filter_map(|mount| match &mount.source {
            MountSource::Path(source) => {
                Some((mount.target.len(), source.join(path.strip_prefix(&mount.target).ok()?)))
            }
            _ => None,
        });
        let mounted = mounted.max().map(|(_, source)| normalized(&source));
        mounted.map(Located::File).or_else(|| self.in_stage(&self.dockerfile.stage, &path))
    }

    pub fn is_mounted(&self, path: &str) -> bool {
        self.mounts.iter().any(|mount| Path::new(path).starts_with(&mount.target))
    }

    /// Returns the path of the machine for a path of the container, if something is there.
    pub fn existing(&self, path: &Path) -> Option<PathBuf> {
        match self.locate(path)? {
            Located::File(path) => path.exists().then_some(path),
            Located::GoProgram { .. } => None,
        }
    }

    fn in_stage(&self, stage: &Stage, path: &Path) -> Option<Located> {
        for run in stage.runs.iter().rev() {
            if let Some(arguments) = go_arguments(run, path)
                && let Some(Located::File(directory)) = self.copied(stage, &run.directory)
            {
                return Some(Located::GoProgram { directory, arguments });
            }
        }
        self.copied(stage, path)
    }

    /// The last copy that has the file counts. If none has, a build may create it below the last directory.
    fn copied(&self, stage: &Stage, path: &Path) -> Option<Located> {
        let mut unbuilt = None;
        for copy in stage.copies.iter().rev() {
            let Ok(rest) = path.strip_prefix(&copy.target) else { continue };
            for source in sources_of(copy, rest) {
                if self.steps.replace(self.steps.get() + 1) >= MOST_STEPS {
                    return None;
                }
                let located = match copy.origin {
                    Origin::Context => Some(Located::File(normalized(
                        &self.dockerfile.context.join(source.strip_prefix("/").unwrap_or(&source)),
                    ))),
                    Origin::Stage(position) => self.in_stage(
                        &self.dockerfile.stages[position],
                        &normalized(&Path::new("/").join(source)),
                    ),
                    Origin::Other => None,
                };
                match located {
                    // No build can create something below a file.
                    Some(Located::File(file)) if file.ancestors().skip(1).any(Path::is_file) => {}
                    Some(Located::File(file)) if !file.exists() => {
                        unbuilt.get_or_insert(Located::File(file));
                    }
                    Some(located) => return Some(located),
                    None => {}
                }
            }
        }
        unbuilt
    }
}
