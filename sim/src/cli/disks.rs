//! Implements `--disks DIR`, which exports the simulated disks of a cluster to the real directory DIR.
//!
//! Each node gets a subdirectory. If several simulations are run, the node directories of each are under
//! `DIR/NAME/ERA/seed-SEED` (scenario name, Kafka release and seed). An index file ([`LIST`]) next to the node
//! directories lists the exported files. A later export replaces only those files, and fails if DIR contains any other
//! file.

use super::out::Out;
use kafka::collections::SortedSet;
use kafka::era::Era;
use simulator::language::check::validate::ValidScenario;
use simulator::language::syntax::problem::Problem;
use simulator::simulation::World;
use std::fs;
use std::io;
use std::path::{Component, Path, PathBuf};

/// The name of the file in which `--disks` lists all files that it has exported from the simulated disks of one run.
const LIST: &str = ".trial-disks";

/// The directory into which `--disks` writes the simulated disks.
pub struct Disks {
    folder: PathBuf,
    /// Whether the disks of several simulation runs are exported, so that each run needs a subdirectory of its own.
    several: bool,
}

fn cannot(read_written_or_removed: &str, path: &Path, error: &io::Error) -> Problem {
    Problem::new(format!(
        "`--disks`: {path} cannot be {read_written_or_removed}: {error}",
        path = path.display()
    ))
}

impl Disks {
    /// Removes the files that an earlier `--disks` command wrote into the directory.
    ///
    /// # Errors
    /// If the directory contains any other file.
    pub fn prepare(folder: &Path, several: bool, out: &mut Out) -> Result<Disks, Problem> {
        let disks = Disks { folder: folder.to_owned(), several };
        if !folder.exists() {
            return Ok(disks);
        }
        if !folder.is_dir() {
            return Err(Problem::new(format!("`--disks`: {} is not a directory", folder.display()))
                .help("expected a directory that is empty or does not exist yet"));
        }
        let (mut files, mut folders) = (SortedSet::new(), Vec::new());
        walk(folder, &mut files, &mut folders).map_err(|error| cannot("read", folder, &error))?;
        let mut listed = SortedSet::new();
        for list in files.iter().filter(|file| file.ends_with(LIST)) {
            let text = fs::read_to_string(list).map_err(|error| cannot("read", list, &error))?;
            let beside = list.parent().unwrap_or(folder);
            listed.extend(text.lines().map(|line| beside.join(line)));
            listed.insert(list.clone());
        }
        if let Some(other) = files.iter().find(|file| !listed.contains(*file)) {
            let what = format!(
                "`--disks`: {directory} contains a file that Trial did not write: {file}",
                directory = folder.display(),
                file = other.display()
            );
            return Err(Problem::new(what).help(
                "expected a new or empty directory, or one that contains only files that `--disks` wrote earlier",
            ));
        }
        if !files.is_empty() {
            out.error(&format!(
                "note: replacing the disks of earlier runs in {directory}\n",
                directory = folder.display()
            ));
        }
        for file in &files {
            fs::remove_file(file).map_err(|error| cannot("removed", file, &error))?;
        }
        // Remove subdirectories before their parents, because only an empty directory can be removed.
        for inner in folders.iter().rev() {
            fs::remove_dir(inner).map_err(|error| cannot("removed", inner, &error))?;
        }
        Ok(disks)
    }

    /// Writes the disks at the end of a run.
    ///
    /// # Errors
    /// If a file cannot be written.
    pub fn write(&self, ready: &ValidScenario, era: &Era, seed: u64, world: &World) -> Result<(), Problem> {
        let folder = match self.several {
            true => self.folder.join(name_of(ready)).join(era.to_string()).join(format!("seed-{seed}")),
            false => self.folder.clone(),
        };
        let written = || -> io::Result<()> {
            fs::create_dir_all(&folder)?;
            let mut list = String::new();
            for file in world.write_disks(&folder)? {
                list += &format!("{}\n", file.display());
            }
            fs::write(folder.join(LIST), list)
        };
        written().map_err(|error| cannot("written", &folder, &error))
    }
}

/// Converts a scenario's name to a relative path that cannot leave its parent directory.
fn name_of(ready: &ValidScenario) -> PathBuf {
    let path = Path::new(&*ready.parsed.source.name).with_extension("");
    let normal = path.components().filter(|component| matches!(component, Component::Normal(_)));
    normal.collect()
}

/// Collects all files and directories below `folder`. Outer directories come before inner ones.
fn walk(folder: &Path, files: &mut SortedSet<PathBuf>, folders: &mut Vec<PathBuf>) -> io::Result<()> {
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        if entry.file_type()?.is_dir() {
            folders.push(entry.path());
            walk(&entry.path(), files, folders)?;
        } else {
            files.insert(entry.path());
        }
    }
    Ok(())
}
