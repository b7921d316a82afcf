//! The writable layers over images and volumes.
//!
//! Each layer is mounted once in a run, with overlayfs, in a mount namespace that has no process. Every command in an
//! image begins with a copy of that namespace. So commands can share a layer, and its files outlast them.

use crate::launch::steps::{OnFailure, Script, Step, c_path};
use crate::launch::{Launch, needs_user_namespace, user_mapping};
use crate::linux::waiter::Waiter;
use crate::state::descriptors::STARTING;
use crate::{Exit, Layer};
use std::collections::BTreeMap;
use std::fs::{self, File, Permissions};
use std::io::{self, Write};
use std::os::fd::AsRawFd;
use std::os::unix::fs::{OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::sync::PoisonError;

const OVERLAY: &str =
    "a writable layer, which needs overlayfs, Linux 5.12, and TMPDIR on ext4, XFS, Btrfs or tmpfs";

/// The first of the descriptors through which a mount names its directories. A path could have `,` or `:`.
const FIRST_HELD: i32 = 10;

#[derive(Clone)]
pub struct MountedLayer {
    /// The directory with the files that differ from the base.
    pub changes: PathBuf,
    /// Where the layer is in the namespace, and the path through which the supervisor reaches it there.
    pub mount_point: PathBuf,
    pub reached: PathBuf,
}

pub struct Layers {
    /// Has the mount points and the working directories of overlayfs.
    directory: PathBuf,
    user_namespace: File,
    mount_namespace: File,
    root: File,
    mounted: BTreeMap<PathBuf, MountedLayer>,
}

fn path_of(file: &File) -> PathBuf {
    format!("/proc/self/fd/{}", file.as_raw_fd()).into()
}

impl Layers {
    /// Creates the namespaces, and `directory`.
    pub fn new(waiter: &mut Waiter, directory: PathBuf) -> io::Result<Layers> {
        fs::create_dir(&directory)?;
        let (reader, mut writer) = io::pipe()?;
        let mut steps = vec![Step::Close(writer.as_raw_fd()), Step::AwaitByte(reader.as_raw_fd())];
        let mut flags = libc::CLONE_NEWNS;
        if needs_user_namespace() {
            flags |= libc::CLONE_NEWUSER;
            // As root of its namespace, a program may change each file of its image, whatever the file's rights.
            steps.extend(user_mapping(0, 0));
        }
        steps.push(Step::mount_flags("/", libc::MS_REC | libc::MS_SLAVE));
        let script = steps.into_iter().map(|step| (step, OnFailure::End("a namespace"))).collect();
        let launch = Launch::new(flags, script, Vec::new());
        let _starting = STARTING.write().unwrap_or_else(PoisonError::into_inner);
        // SAFETY: the process has ended before `launch` is dropped.
        let child = unsafe { launch.start() }?;
        let hold = || {
            Ok::<_, io::Error>(Layers {
                directory,
                user_namespace: File::open(child.in_procfs("ns/user"))?,
                mount_namespace: File::open(child.in_procfs("ns/mnt"))?,
                root: File::options().read(true).custom_flags(libc::O_PATH).open(child.in_procfs("root"))?,
                mounted: BTreeMap::new(),
            })
        };
        let layers = hold().and_then(|layers| writer.write_all(&[0]).map(|()| layers));
        drop(writer);
        if waiter.reap(child) != Some(Exit::Code(0)) && layers.is_ok() {
            return Err(launch.failure());
        }
        layers
    }

    /// Returns the steps with which a new process enters the namespaces.
    pub fn entry(&self) -> Script {
        let mut namespaces = vec![&self.mount_namespace];
        if needs_user_namespace() {
            namespaces.insert(0, &self.user_namespace);
        }
        let enter = |namespace| (Step::Enter(c_path(path_of(namespace))), OnFailure::End("a namespace"));
        namespaces.into_iter().map(enter).collect()
    }

    pub fn is_mounted(&self, layer: &Layer) -> bool {
        self.mounted.contains_key(&layer.changes)
    }

    /// Mounts a layer, unless an earlier command has had it.
    pub fn mount(&mut self, waiter: &mut Waiter, layer: &Layer) -> io::Result<MountedLayer> {
        if let Some(mounted) = self.mounted.get(&layer.changes) {
            return Ok(mounted.clone());
        }
        let own = self.directory.join(self.mounted.len().to_string());
        let [empty, work, mount_point] = ["empty", "work", "merged"].map(|name| own.join(name));
        for directory in [&empty, &work, &mount_point] {
            fs::create_dir_all(directory)?;
        }
        let base = layer.base.as_deref().unwrap_or(&empty);
        if !layer.changes.exists() {
            fs::create_dir_all(&layer.changes)?;
            // The top directory of a layer has the rights of its changes, and not those of its base.
            fs::set_permissions(&layer.changes, base.metadata()?.permissions())?;
        }
        let mut script = self.entry();
        script.extend(overlay_steps([base, &layer.changes, &work], &mount_point));
        take_steps(waiter, script)?;
        // overlayfs takes all rights from these directories, so that their owner could not remove the run's files.
        for name in ["work", "work/incompat", "work/incompat/volatile"] {
            fs::set_permissions(work.join(name), Permissions::from_mode(0o700)).ok();
        }
        let reached = path_of(&self.root).join(mount_point.strip_prefix("/").expect("the path is absolute"));
        let mounted = MountedLayer { changes: layer.changes.clone(), mount_point, reached };
        self.mounted.insert(layer.changes.clone(), mounted.clone());
        Ok(mounted)
    }
}

/// Lets a new process take steps, and waits for its end.
pub fn take_steps(waiter: &mut Waiter, script: Script) -> io::Result<()> {
    let launch = Launch::new(0, script, Vec::new());
    let _starting = STARTING.write().unwrap_or_else(PoisonError::into_inner);
    // SAFETY: the process has ended before `launch` is dropped.
    let child = unsafe { launch.start() }?;
    if waiter.reap(child) == Some(Exit::Code(0)) { Ok(()) } else { Err(launch.failure()) }
}

/// `directories` has the base, the changes and the working directory.
fn overlay_steps(directories: [&Path; 3], mount_point: &Path) -> Script {
    let mut steps = vec![(Step::close_others(), OnFailure::Continue)];
    // With `volatile`, a sync does nothing. Only a simulated power failure can hit a layer.
    let mut options = "userxattr,volatile".to_owned();
    for ((option, path), fd) in
        ["lowerdir", "upperdir", "workdir"].into_iter().zip(directories).zip(FIRST_HELD..)
    {
        steps
            .push((Step::HoldDirectory { path: c_path(path), fd }, OnFailure::End("a directory of a layer")));
        options += &format!(",{option}=/proc/self/fd/{fd}");
    }
    steps.push((
        Step::Overlay { target: c_path(mount_point), options: c_path(options) },
        OnFailure::End(OVERLAY),
    ));
    steps
}
