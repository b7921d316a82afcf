//! Gives each container temporary directories of its own.
//!
//! In a mount namespace, an empty directory covers `/tmp`, `/dev/shm` and the user's temporary directory. Each entry
//! that the real one has at the start of a group is mounted into it. So existing files and folders stay real, and new
//! ones are private. The supervisor's own namespace sees only empty mount points there, so removing the run's directory
//! cannot remove anything of the user's.
//!
//! Without a namespace, and if the user's temporary directory is the working directory, `TMPDIR` names a private
//! directory instead. It has a symbolic link to each existing entry.
//!
//! Showing an entry in either way takes time. So a directory with more than a few counts as crowded, and each of its
//! entries is shown only when a program first looks it up, or lists the directory.

use crate::Files;
use crate::files::walk::{Visited, follow};
use crate::launch::steps::{OnFailure, Script, Step, c_path};
use crate::state::ContainerId;
use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::fs::{self, Permissions};
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};

const SHARED_MEMORY: &str = "/dev/shm";

/// The beginning of the directory in which each JVM has a file with its process id as the name. It is not the user's
/// own, and the ids of another PID namespace would collide with those in it.
const JVM_REGISTRY: &[u8] = b"hsperfdata_";

/// The first descriptor through which a new process reaches the directories that it covers.
const FIRST_HELD: i32 = 10;

/// The most entries of a directory that is not crowded. Mounting them takes about as long as the rest of a start.
const FEW_ENTRIES: usize = 64;

/// The most existing entries of one directory that are listed. Linux allows 100,000 mounts in a namespace.
const MOST_ENTRIES: usize = 20_000;

pub struct Temporary {
    /// The directory of the run, and the path at which the programs see it if that is another.
    run: PathBuf,
    alias: Option<PathBuf>,
    hidden_prefix: OsString,
    /// The user's temporary directory, which has the run's.
    of_user: PathBuf,
    /// The directories that are covered. Each precedes those within it.
    covered: Vec<PathBuf>,
    /// The temporary directories that cannot be covered.
    shared: Vec<PathBuf>,
    /// The real directories that had more than [`FEW_ENTRIES`] when the run began.
    crowded: Vec<PathBuf>,
    /// The path through which a group's first process holds each real directory that it has covered.
    held: BTreeMap<PathBuf, PathBuf>,
    /// The entries for which it is decided what the current group of each container sees, and the directories for
    /// whose entries that is so.
    decided: BTreeMap<ContainerId, BTreeSet<PathBuf>>,
    listed: BTreeMap<ContainerId, BTreeSet<PathBuf>>,
    /// The real entries that are mounted in the covered directories of each container.
    mounted: BTreeMap<ContainerId, BTreeSet<PathBuf>>,
}

fn entries_of(directory: &Path) -> impl Iterator<Item = fs::DirEntry> {
    fs::read_dir(directory).into_iter().flatten().flatten()
}

impl Temporary {
    pub fn new(files: &Files, has_namespaces: bool) -> io::Result<Temporary> {
        let run = files.directory.canonicalize()?;
        let of_user = run.parent().ok_or(io::ErrorKind::InvalidInput)?.to_owned();
        let working = std::env::current_dir().unwrap_or_default();
        let all = [Path::new("/tmp"), Path::new(SHARED_MEMORY), &of_user];
        let all: BTreeSet<PathBuf> = all.iter().filter_map(|path| path.canonicalize().ok()).collect();
        let mut covered = Vec::new();
        let mut shared = Vec::new();
        // What a program writes to its working directory must stay.
        for directory in all.into_iter().filter(|path| *path != working && path.parent().is_some()) {
            if has_namespaces {
                covered.push(directory);
            } else {
                shared.push(directory);
            }
        }
        let alias = covered.contains(&of_user).then(|| of_user.join(&files.alias));
        let hidden_prefix = files.hidden_prefix.clone();
        let mut crowded = covered.clone();
        if !covered.contains(&of_user) {
            crowded.push(of_user.clone());
        }
        crowded.retain(|directory| entries_of(directory).nth(FEW_ENTRIES).is_some());
        Ok(Temporary {
            run,
            alias,
            hidden_prefix,
            of_user,
            covered,
            shared,
            crowded,
            held: BTreeMap::new(),
            decided: BTreeMap::new(),
            listed: BTreeMap::new(),
            mounted: BTreeMap::new(),
        })
    }

    pub fn has_crowded_directory(&self) -> bool {
        !self.crowded.is_empty()
    }

    /// Returns whether a canonical path is a covered directory, or within one.
    pub fn covers(&self, path: &Path) -> bool {
        self.covered.iter().any(|directory| path.starts_with(directory))
    }

    /// Returns the real path of the run's directory.
    pub fn run(&self) -> &Path {
        &self.run
    }

    pub fn alias(&self) -> Option<&Path> {
        self.alias.as_deref()
    }

    pub fn shared(&self) -> Vec<PathBuf> {
        self.shared.clone()
    }

    /// Returns where a container's files in a covered directory really are, unless they are only in memory.
    fn storage(&self, container: ContainerId, covered: &Path) -> Option<PathBuf> {
        // As in a restarted container, shared memory is empty at each start, and temporary files are kept.
        if covered == Path::new(SHARED_MEMORY) && covered != self.of_user {
            return None;
        }
        let purpose = if covered == self.of_user { "tmp" } else { "system-tmp" };
        Some(self.run.join(format!("{purpose}-{}", container.0)))
    }

    /// Prepares the directories for the next group of a container. Returns the steps that mount them. `needed` has the
    /// entries that the start itself looks up.
    pub fn prepare(
        &mut self,
        container: ContainerId,
        environment: &mut BTreeMap<OsString, OsString>,
        mut needed: Visited,
    ) -> io::Result<Script> {
        self.remove_mount_points(container);
        self.mounted.insert(container, BTreeSet::new());
        self.decided.remove(&container);
        self.listed.remove(&container);
        if let Some(directory) = self.linked_directory(container) {
            create_temporary(&directory)?;
            if !self.crowded.contains(&self.of_user) {
                let steps = self.show_all(container, &directory);
                assert!(steps.is_empty(), "the supervisor makes the links itself");
            }
            environment.insert("TMPDIR".into(), directory.into());
        }
        // One temporary directory may be within another.
        follow(&mut needed, &self.of_user);
        let mut holding = Vec::new();
        let mut mounting = Vec::new();
        let mut next_fd = FIRST_HELD;
        let mut hold = |path: &Path| {
            let fd = next_fd;
            next_fd += 1;
            holding.push((
                Step::HoldDirectory { path: c_path(path), fd },
                OnFailure::End("a temporary directory"),
            ));
            PathBuf::from(format!("/proc/1/fd/{fd}"))
        };
        for directory in &self.covered.clone() {
            let storage = self.storage(container, directory);
            let cover = match &storage {
                Some(storage) => {
                    create_temporary(storage)?;
                    Step::bind_tree(hold(storage), directory)
                }
                None => Step::mount_memory(directory),
            };
            mounting.push((cover, OnFailure::End("a private temporary directory")));
            self.held.insert(directory.clone(), hold(directory));
            if self.crowded.contains(directory) {
                for entry in needed.0.iter().filter(|entry| entry.parent() == Some(directory)) {
                    mounting.extend(self.show(container, entry));
                }
            } else {
                mounting.extend(self.show_all(container, directory));
            }
        }
        if let Some(alias) = &self.alias {
            mounting.push((Step::MakeDirectory(c_path(alias)), OnFailure::Continue));
            mounting
                .push((Step::bind_tree(hold(&self.run), alias), OnFailure::End("the directory of the run")));
        }
        // Relative and absolute paths must lead through the same mount, or `rename` between them would fail.
        if let Ok(working) = std::env::current_dir()
            && self.covers(&working)
        {
            mounting.push((Step::ChangeDirectory(c_path(working)), OnFailure::Continue));
        }
        holding.extend(mounting);
        Ok(holding)
    }

    /// Returns the real directory whose entries a container sees in `directory`, unless it has them all already.
    fn source_of(&self, container: ContainerId, directory: &Path) -> Option<PathBuf> {
        if self.listed.get(&container).is_some_and(|listed| listed.contains(directory)) {
            return None;
        }
        if self.covered.iter().any(|covered| covered == directory) {
            return Some(directory.to_owned());
        }
        (self.linked_directory(container)? == directory).then(|| self.of_user.clone())
    }

    /// Lets a container see the real entry at a canonical path, if there is one that it lacks so far. Returns the
    /// steps that must still be taken for that in its namespace.
    pub fn show(&mut self, container: ContainerId, path: &Path) -> Script {
        let (Some(directory), Some(name)) = (path.parent(), path.file_name()) else { return Vec::new() };
        let Some(source) = self.source_of(container, directory) else { return Vec::new() };
        let real = source.join(name);
        // An entry that the group has removed must not come back.
        let is_new = self.decided.entry(container).or_default().insert(path.to_owned());
        if !is_new || self.is_hidden(&real) {
            return Vec::new();
        }
        let Ok(metadata) = real.symlink_metadata() else { return Vec::new() };
        // What the container has created itself hides a later entry of the same name.
        if self.storage(container, &source).is_some_and(|own| own.join(name).symlink_metadata().is_ok()) {
            return Vec::new();
        }
        if real != path {
            std::os::unix::fs::symlink(real, path).ok();
            return Vec::new();
        }
        let mounted = self.mounted.get_mut(&container).expect("the container was prepared");
        steps_for_entry(real, metadata.file_type(), &self.held[directory].join(name), mounted)
    }

    /// Like [`Temporary::show`], for all entries of a directory.
    pub fn show_all(&mut self, container: ContainerId, directory: &Path) -> Script {
        let mut steps = Vec::new();
        let Some(source) = self.source_of(container, directory) else { return steps };
        let mut entries = entries_of(&source);
        for entry in entries.by_ref().take(MOST_ENTRIES) {
            steps.extend(self.show(container, &directory.join(entry.file_name())));
        }
        // Further entries can still be looked up by their names.
        if entries.next().is_none() {
            self.listed.entry(container).or_default().insert(directory.to_owned());
        }
        steps
    }

    /// Returns whether a real entry is left out. The names of the owner's entries may differ from run to run.
    fn is_hidden(&self, entry: &Path) -> bool {
        let name = entry.file_name().unwrap_or_default().as_bytes();
        entry == self.run
            || Some(entry) == self.alias()
            || name.starts_with(self.hidden_prefix.as_bytes())
            || name.starts_with(JVM_REGISTRY)
    }

    /// Returns the paths in a command that would be new entries of a covered directory. The user may expect to find
    /// those after the run.
    pub fn private_paths_in(&self, words: &[OsString]) -> Vec<PathBuf> {
        let is_in_path = |letter: char| letter.is_alphanumeric() || "/._-".contains(letter);
        let mut all = Vec::new();
        for word in words {
            for path in word.to_string_lossy().split(|letter| !is_in_path(letter)).map(Path::new) {
                let is_entry =
                    |path: &&Path| self.covered.iter().any(|covered| path.parent() == Some(covered));
                let entry = path.ancestors().find(is_entry);
                all.extend(
                    entry.filter(|entry| !entry.exists() && Some(*entry) != self.alias()).map(Path::to_owned),
                );
            }
        }
        all
    }

    /// Returns each private directory that is on a disk, with the real one for which it stands.
    pub fn all_private(&self) -> Vec<(PathBuf, &Path)> {
        let real: BTreeSet<&Path> =
            self.covered.iter().chain([&self.of_user]).map(PathBuf::as_path).collect();
        let mut all = Vec::new();
        for container in self.mounted.keys() {
            all.extend(real.iter().filter_map(|real| Some((self.storage(*container, real)?, *real))));
        }
        all
    }

    /// Returns where a container's own entry with the name of a real one is, if it could be renamed to that.
    pub fn replacement_for(&self, container: ContainerId, real: &Path) -> Option<PathBuf> {
        let directory = real.parent()?;
        let storage = self.storage(container, directory)?;
        let is_same_device = storage.metadata().ok()?.dev() == directory.metadata().ok()?.dev();
        is_same_device.then_some(storage.join(real.file_name()?))
    }

    /// Removes the empty files and directories on which the container's previous group had real entries mounted.
    fn remove_mount_points(&mut self, container: ContainerId) {
        for path in self.mounted.remove(&container).unwrap_or_default() {
            let (Some(covered), Some(name)) = (path.parent(), path.file_name()) else { continue };
            if let Some(storage) = self.storage(container, covered) {
                remove_entry(&storage.join(name)).ok();
            }
        }
    }

    /// Returns the private directory with links to the entries of the user's, unless that is covered.
    fn linked_directory(&self, container: ContainerId) -> Option<PathBuf> {
        if self.covered.contains(&self.of_user) { None } else { self.storage(container, &self.of_user) }
    }

    /// Returns whether a path of a container is an entry of a real temporary directory, and so a mount point.
    pub fn is_mounted(&self, container: ContainerId, path: &Path) -> bool {
        self.mounted.get(&container).is_some_and(|mounted| mounted.contains(path))
    }

    /// Notes that such a mount point no longer exists.
    pub fn forget_mount(&mut self, container: ContainerId, path: &Path) {
        let was_mounted = self.mounted.get_mut(&container).is_some_and(|mounted| mounted.remove(path));
        assert!(was_mounted, "{} was a mount point", path.display());
    }

    /// Returns the supervisor's path for a canonical path of a container, unless the file is only in memory.
    pub fn real_path(&self, container: ContainerId, path: &Path) -> Option<PathBuf> {
        if let Some(rest) = self.alias.as_ref().and_then(|alias| path.strip_prefix(alias).ok()) {
            return Some(self.run.join(rest));
        }
        let innermost =
            self.covered.iter().rev().find_map(|covered| Some((covered, path.strip_prefix(covered).ok()?)));
        let Some((covered, rest)) = innermost else { return Some(path.to_owned()) };
        if self.is_mounted(container, &covered.join(rest.components().next()?)) {
            return Some(path.to_owned());
        }
        Some(self.storage(container, covered)?.join(rest))
    }
}

/// Removes a file or an empty directory.
pub fn remove_entry(path: &Path) -> io::Result<()> {
    if path.symlink_metadata()?.is_dir() { fs::remove_dir(path) } else { fs::remove_file(path) }
}

/// Creates a directory with the rights of `/tmp`, because a program may change to another user.
fn create_temporary(path: &Path) -> io::Result<()> {
    fs::create_dir_all(path)?;
    fs::set_permissions(path, Permissions::from_mode(0o1777))
}

/// Returns the steps that make an entry of a covered directory visible again, and notes it in `mounted` if they mount
/// it. They may fail, because another process can remove the entry at any time.
fn steps_for_entry(
    path: PathBuf,
    kind: fs::FileType,
    source: &Path,
    mounted: &mut BTreeSet<PathBuf>,
) -> Script {
    if kind.is_symlink() {
        let Ok(target) = fs::read_link(&path) else { return Vec::new() };
        return vec![(Step::MakeLink { path: c_path(path), target: c_path(target) }, OnFailure::Continue)];
    }
    let mount_point =
        if kind.is_dir() { Step::MakeDirectory(c_path(&path)) } else { Step::MakeFile(c_path(&path)) };
    let steps =
        vec![(mount_point, OnFailure::Continue), (Step::bind_tree(source, &path), OnFailure::Continue)];
    mounted.insert(path);
    steps
}
