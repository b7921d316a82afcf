//! The steps that give a command the files of its image in place of the machine's.

use crate::files::disks::Writable;
use crate::files::layers::{Layers, MountedLayer};
use crate::launch::steps::{OnFailure, Script, Step, c_path};
use crate::{Image, Layer, Mount, Source, Supervisor};
use std::io;
use std::net::IpAddr;
use std::path::{Path, PathBuf};

/// Where the machine's files are while a new root is prepared.
const OLD_ROOT: &str = "/dev/old";

const DEVICES: [&str; 6] = ["/dev/null", "/dev/zero", "/dev/full", "/dev/random", "/dev/urandom", "/dev/tty"];

/// The links are relative, because the supervisor would follow an absolute one to its own descriptors.
const DEVICE_LINKS: [(&str, &str); 4] = [
    ("/dev/fd", "../proc/self/fd"),
    ("/dev/stdin", "../proc/self/fd/0"),
    ("/dev/stdout", "../proc/self/fd/1"),
    ("/dev/stderr", "../proc/self/fd/2"),
];

/// The capabilities that Docker grants, without CAP_NET_RAW and CAP_MKNOD.
const KEPT_CAPABILITIES: [i32; 12] = [0, 1, 3, 4, 5, 6, 7, 8, 10, 18, 29, 31];
const CAPABILITIES: std::ops::Range<i32> = 0..64;

/// The steps of a start, which are taken in this order.
pub struct ImageSteps {
    /// They lead to the namespaces that have the layers.
    pub entry: Script,
    pub setup: Script,
    pub writable: Writable,
}

fn in_old_root(path: &Path) -> PathBuf {
    Path::new(OLD_ROOT).join(path.strip_prefix("/").expect("the path is absolute"))
}

/// Returns the steps that create a directory and those above it, as far as they are missing.
pub fn make_directories(path: &Path) -> Script {
    let mut steps =
        Vec::from_iter(path.ancestors().map(|own| (Step::MakeDirectory(c_path(own)), OnFailure::Continue)));
    steps.reverse();
    steps
}

/// Returns the steps after which a program cannot mount, or change the kernel's settings, even if Trial runs as root.
pub fn drop_capabilities() -> Script {
    let dropped = CAPABILITIES.filter(|number| !KEPT_CAPABILITIES.contains(number));
    dropped
        .map(|value| (Step::Control { option: libc::PR_CAPBSET_DROP, value }, OnFailure::Continue))
        .collect()
}

/// Returns the steps that make a layer the root, with `/dev` and `/sys`. From then on the kernel keeps each path of the
/// image within it, whatever links it has.
fn root_steps(root: &Path) -> Script {
    let devices = root.join("dev");
    let old_root = root.join(&OLD_ROOT[1..]);
    let mut steps = vec![(Step::MakeDirectory(c_path(&devices)), OnFailure::Continue)];
    let mut required = vec![
        Step::mount_memory(&devices),
        Step::MakeDirectory(c_path(&old_root)),
        Step::PivotRoot { new: c_path(root), old: c_path(old_root) },
        Step::ChangeDirectory(c"/".into()),
        // In a directory with the sticky bit, the kernel refuses `> /dev/null` unless the user owns that device.
        Step::SetRights { path: c"/dev", mode: 0o755 },
        Step::MakeDirectory(c"/dev/shm".into()),
        Step::SetRights { path: c"/dev/shm", mode: 0o1777 },
    ];
    for (path, target) in DEVICE_LINKS {
        required.push(Step::MakeLink { path: c_path(path), target: c_path(target) });
    }
    for device in DEVICES.map(Path::new).into_iter().filter(|device| device.exists()) {
        required.push(Step::MakeFile(c_path(device)));
        required.push(Step::bind(in_old_root(device), device));
    }
    steps.extend(required.into_iter().map(|step| (step, OnFailure::End("the root of an image"))));
    for directory in [c"/proc", c"/sys", c"/etc"] {
        steps.push((Step::MakeDirectory(directory.into()), OnFailure::Continue));
    }
    steps.push((Step::bind_tree(in_old_root(Path::new("/sys")), "/sys"), OnFailure::End("/sys in an image")));
    steps.push((
        Step::MakeReadOnly(c"/sys".into()),
        OnFailure::End("a read-only /sys, which needs Linux 5.12"),
    ));
    steps
}

/// `source` is a path of the namespace with the layers. Without one, the mount is empty.
fn mount_steps(mount: &Mount, source: Option<&Path>) -> Script {
    let target = &mount.target;
    let mut steps = Vec::new();
    if source.is_some_and(Path::is_file) {
        steps.extend(target.parent().into_iter().flat_map(make_directories));
        steps.push((Step::MakeFile(c_path(target)), OnFailure::Continue));
    } else {
        steps.extend(make_directories(target));
    }
    let step =
        source.map_or_else(|| Step::mount_memory(target), |source| Step::bind(in_old_root(source), target));
    steps.push((step, OnFailure::End("a volume")));
    if mount.is_read_only {
        steps.push((Step::MakeReadOnly(c_path(target)), OnFailure::End("a read-only volume")));
    }
    steps
}

impl Supervisor {
    /// Mounts a layer, unless an earlier command has had it.
    pub(crate) fn mount_layer(&mut self, layer: &Layer) -> io::Result<MountedLayer> {
        if !self.spawner.has_namespaces {
            return Err(io::Error::new(io::ErrorKind::PermissionDenied, "the system refuses namespaces"));
        }
        let layers = match &mut self.layers {
            Some(layers) => layers,
            none => none.insert(Layers::new(&mut self.waiter, self.temporary.run().join("mounts"))?),
        };
        layers.mount(&mut self.waiter, layer)
    }

    /// Returns the steps for a command of the named `host`. `process_steps` mount `/proc`.
    pub(super) fn image_steps(
        &mut self,
        image: &Image,
        host: Option<IpAddr>,
        process_steps: Script,
    ) -> io::Result<ImageSteps> {
        let is_first_start = self.layers.as_ref().is_none_or(|layers| !layers.is_mounted(&image.root));
        let root = self.mount_layer(&image.root)?;
        let mut setup = root_steps(&root.mount_point);
        setup.extend(process_steps);
        for step in [Step::bind("/proc/sys", "/proc/sys"), Step::MakeReadOnly(c"/proc/sys".into())] {
            setup.push((step, OnFailure::End("a read-only /proc/sys")));
        }
        setup.push((Step::SetHostName(image.host_name.clone()), OnFailure::End("a host name")));
        if is_first_start {
            let files = [
                (c"/etc/hostname", format!("{}\n", image.host_name).into_bytes()),
                (c"/etc/hosts", self.network.names.file_of_image(&image.host_name, host).into_bytes()),
                (c"/etc/resolv.conf", std::fs::read("/etc/resolv.conf").unwrap_or_default()),
            ];
            for (path, content) in files {
                setup.push((
                    Step::ReplaceFile { path, content },
                    OnFailure::End("a file in /etc of an image"),
                ));
            }
        }
        let mut writable = Writable { layers: vec![root], files: Vec::new() };
        let mut mounts = Vec::from_iter(&image.mounts);
        // A mount hides the earlier ones below its target.
        mounts.sort_by_key(|mount| mount.target.components().count());
        for mount in mounts {
            let source = match &mount.source {
                Source::Layer(layer) => {
                    let mounted = self.mount_layer(layer)?;
                    writable.layers.push(mounted.clone());
                    Some(mounted.mount_point)
                }
                Source::Real(path) => {
                    if !mount.is_read_only && path.is_file() {
                        writable.files.push(path.clone());
                    }
                    Some(path.canonicalize()?)
                }
                Source::Memory => None,
            };
            setup.extend(mount_steps(mount, source.as_deref()));
        }
        setup.push((Step::Detach(c_path(OLD_ROOT)), OnFailure::End("the root of an image")));
        let entry = self.layers.as_ref().expect("a layer is mounted").entry();
        Ok(ImageSteps { entry, setup, writable })
    }
}
