//! Describes the files of a container for the supervisor.

use super::images::{LAYERS, RUN_DIRECTORY, Volume, VolumeSource};
use super::interface::InImage;
use crate::formats::host_names::LONGEST_HOST_NAME;
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::path::Path;
use supervisor::{GroupId, Image, Layer, Mount, Source, User};
use xxhash_rust::xxh3::xxh3_64;

/// Returns a name for an entry that stands for a path.
fn key_of(path: &Path) -> String {
    format!("{:016x}", xxh3_64(path.as_os_str().as_bytes()))
}

/// `layers` has the changes of all layers, and `own` those that only this container has.
fn source_of(volume: &Volume, start: &InImage<'_>, layers: &Path, own: &Path) -> io::Result<Source> {
    let of_image = || start.contained.image.directory(&volume.target);
    Ok(match &volume.source {
        VolumeSource::Named { name, content } => Source::Layer(Layer {
            base: content.get().cloned().or_else(of_image),
            changes: layers.join("volumes").join(name),
        }),
        VolumeSource::Anonymous => {
            Source::Layer(Layer { base: of_image(), changes: own.join(key_of(&volume.target)) })
        }
        VolumeSource::Memory => Source::Memory,
        VolumeSource::OfUser(path) => {
            let mounted = layers.join("mounted");
            let changes = mounted.join(key_of(path));
            if !path.is_file() {
                return Ok(Source::Layer(Layer { base: path.is_dir().then(|| path.clone()), changes }));
            }
            if !changes.exists() {
                std::fs::create_dir_all(mounted)?;
                std::fs::copy(path, &changes)?;
            }
            Source::Real(changes)
        }
    })
}

/// `run` is the canonical path of the run's directory.
pub(super) fn image_of(start: &InImage<'_>, beside: Option<GroupId>, run: &Path) -> io::Result<Image> {
    let contained = start.contained;
    let layers = run.join(LAYERS);
    let own = layers.join(&contained.owner).join(start.instance.to_string());
    let mut mounts = vec![Mount {
        source: Source::Real(run.to_owned()),
        target: RUN_DIRECTORY.into(),
        is_read_only: false,
    }];
    for file in &start.shown_files {
        mounts.push(Mount { source: Source::Real(file.clone()), target: file.clone(), is_read_only: true });
    }
    for volume in &contained.volumes {
        let source = source_of(volume, start, &layers, &own)?;
        mounts.push(Mount { source, target: volume.target.clone(), is_read_only: volume.is_read_only });
    }
    let host_name = contained.host_name.clone().unwrap_or_else(|| {
        let name = contained.owner.file_name().unwrap_or_default().to_string_lossy();
        let number = format!("-{}", start.instance);
        name.chars().take(LONGEST_HOST_NAME - number.len()).chain(number.chars()).collect()
    });
    let user = &contained.user;
    Ok(Image {
        root: Layer { base: Some(contained.image.root.clone()), changes: own.join("root") },
        mounts,
        host_name,
        user: User { id: user.id, group: user.group, groups: user.groups.clone() },
        beside,
    })
}
