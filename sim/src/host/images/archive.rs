//! Reads the images in an archive of `docker save`, in an OCI layout, or in an archive of such a layout.

use super::config::{Config, Description, Platform};
use super::reference::full_name;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, BufRead, BufReader, Read, Seek, SeekFrom};
use std::path::{Component, Path, PathBuf};

/// The most bytes of an image's files, and of an archive without its compression.
pub(super) const LARGEST_IMAGE: u64 = 20 << 30;

/// The most bytes of a manifest or a configuration, and the most files and manifests of an archive.
const LARGEST_DOCUMENT: u64 = 4 << 20;
const MOST_FILES: usize = 10_000;

const GZIP_MAGIC: &[u8] = &[0x1f, 0x8b];
const ZSTD_MAGIC: &[u8] = &[0x28, 0xb5, 0x2f, 0xfd];

const BUFFER: usize = 1 << 17;

/// The annotations with the name of an image.
const NAME_ANNOTATIONS: [&str; 2] = ["io.containerd.image.name", "org.opencontainers.image.ref.name"];

pub(crate) struct Archive {
    files: Files,
    images: Vec<Entry>,
}

enum Files {
    Directory(PathBuf),
    /// An archive without compression, with the position and the length of each of its files.
    Packed(File, BTreeMap<PathBuf, (u64, u64)>),
}

/// One image of an archive, with the paths of its files.
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(crate) struct Entry {
    config: PathBuf,
    repo_tags: Option<Vec<String>>,
    pub(super) layers: Vec<PathBuf>,
}

/// An OCI index, which has `manifests`, or the manifest of one image.
#[derive(Deserialize)]
struct Manifest {
    manifests: Option<Vec<Descriptor>>,
    config: Option<Descriptor>,
    layers: Option<Vec<Descriptor>>,
}

#[derive(Deserialize)]
struct Descriptor {
    digest: String,
    platform: Option<Platform>,
    annotations: Option<BTreeMap<String, String>>,
}

pub(super) fn invalid(what: impl Into<String>) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, what.into())
}

/// Returns a path of an archive, relative to its top.
///
/// # Errors
/// If it has `..`.
pub(super) fn within_archive(path: &Path) -> io::Result<PathBuf> {
    if path.components().any(|part| part == Component::ParentDir) {
        return Err(invalid(format!("the path {} leads out of the image", path.display())));
    }
    Ok(path.components().filter(|part| matches!(part, Component::Normal(_))).collect())
}

fn is_compressed(beginning: &[u8]) -> bool {
    beginning.starts_with(GZIP_MAGIC) || beginning.starts_with(ZSTD_MAGIC)
}

/// Returns the bytes without their compression. The media type is not asked, because `docker save` records none.
pub(super) fn decompressed<'a>(bytes: impl Read + 'a) -> io::Result<Box<dyn Read + 'a>> {
    let mut reader = BufReader::with_capacity(BUFFER, bytes);
    let beginning = reader.fill_buf()?;
    Ok(if beginning.starts_with(GZIP_MAGIC) {
        Box::new(flate2::bufread::MultiGzDecoder::new(reader))
    } else if beginning.starts_with(ZSTD_MAGIC) {
        Box::new(zstd::Decoder::with_buffer(reader)?)
    } else {
        Box::new(reader)
    })
}

impl Descriptor {
    fn path(&self) -> PathBuf {
        Path::new("blobs").join(self.digest.replace(':', "/"))
    }

    fn name(&self) -> Option<String> {
        NAME_ANNOTATIONS.iter().find_map(|key| self.annotations.as_ref()?.get(*key).cloned())
    }
}

impl Files {
    /// A compressed archive is written to a file without a name in `scratch`.
    fn of_archive(path: &Path, scratch: &Path) -> io::Result<Files> {
        let mut file = File::open(path)?;
        if is_compressed(BufReader::new(&file).fill_buf()?) {
            file.rewind()?;
            let mut plain = tempfile::tempfile_in(scratch)?;
            if io::copy(&mut decompressed(&file)?.take(LARGEST_IMAGE + 1), &mut plain)? > LARGEST_IMAGE {
                return Err(invalid(format!("it has more than {} GiB", LARGEST_IMAGE >> 30)));
            }
            file = plain;
        }
        file.rewind()?;
        let mut positions = BTreeMap::new();
        let mut links = Vec::new();
        for (count, entry) in tar::Archive::new(&file).entries_with_seek()?.enumerate() {
            // The error of the library quotes the bytes that it has found.
            let entry = entry.map_err(|_| invalid("it is not a tar archive, or is incomplete"))?;
            if count == MOST_FILES {
                return Err(invalid(format!("it has more than {MOST_FILES} files, so it is no saved image")));
            }
            let name = within_archive(&entry.path()?)?;
            match entry.link_name()? {
                Some(target) => links.push((name, target.into_owned())),
                None => _ = positions.insert(name, (entry.raw_file_position(), entry.size())),
            }
        }
        // `docker save` writes a repeated layer as a link such as `../DIGEST/layer.tar`, from a directory at the top.
        for (name, target) in links {
            let position = positions.get(target.strip_prefix("..").unwrap_or(&target)).copied();
            positions.extend(position.map(|position| (name, position)));
        }
        Ok(Files::Packed(file, positions))
    }

    /// Returns a reader that is valid until the next call.
    fn open(&self, path: &Path) -> io::Result<io::Take<File>> {
        let missing =
            || io::Error::new(io::ErrorKind::NotFound, format!("it lacks the file {}", path.display()));
        let path = within_archive(path)?;
        match self {
            Files::Directory(directory) => {
                let path = directory.join(path);
                let length = path.metadata().ok().filter(|file| file.is_file()).ok_or_else(missing)?.len();
                Ok(File::open(path)?.take(length))
            }
            Files::Packed(file, positions) => {
                let (position, length) = *positions.get(&path).ok_or_else(missing)?;
                let mut file = file.try_clone()?;
                file.seek(SeekFrom::Start(position))?;
                Ok(file.take(length))
            }
        }
    }

    fn bytes_of(&self, path: &Path) -> io::Result<Vec<u8>> {
        let mut file = self.open(path)?;
        if file.limit() > LARGEST_DOCUMENT {
            return Err(invalid(format!("{} has more than {} MiB", path.display(), LARGEST_DOCUMENT >> 20)));
        }
        let mut bytes = Vec::new();
        file.read_to_end(&mut bytes)?;
        Ok(bytes)
    }

    fn document<T: DeserializeOwned>(&self, path: &Path) -> io::Result<T> {
        serde_json::from_slice(&self.bytes_of(path)?)
            .map_err(|error| invalid(format!("{} is not valid: {error}", path.display())))
    }

    /// Returns the images of an OCI layout, without those for other processors.
    fn images_of_layout(&self) -> io::Result<Vec<Entry>> {
        let mut images = Vec::new();
        let mut waiting = vec![(PathBuf::from("index.json"), None)];
        for _ in 0..MOST_FILES {
            let Some((path, name)) = waiting.pop() else { return Ok(images) };
            let manifest: Manifest = self.document(&path)?;
            let children = manifest.manifests.unwrap_or_default();
            // A single image is taken in any case, so that its error names its processor.
            let is_single = children.len() == 1;
            for child in children.iter().take(MOST_FILES - waiting.len().min(MOST_FILES)) {
                if is_single || child.platform.as_ref().is_none_or(Platform::is_own) {
                    waiting.push((child.path(), child.name().or_else(|| name.clone())));
                }
            }
            if let Some(config) = manifest.config {
                let layers = manifest.layers.iter().flatten().map(Descriptor::path).collect();
                images.push(Entry { config: config.path(), repo_tags: name.map(|name| vec![name]), layers });
            }
        }
        Err(invalid(format!("it has more than {MOST_FILES} manifests")))
    }
}

impl Entry {
    pub fn names(&self) -> &[String] {
        self.repo_tags.as_deref().unwrap_or_default()
    }

    /// The name in an OCI layout is often only a tag.
    pub fn has_name(&self, wanted: &str) -> bool {
        self.names().iter().any(|own| full_name(own) == full_name(wanted))
    }
}

impl Archive {
    /// `scratch` is a directory with room for the archive without its compression.
    ///
    /// # Errors
    /// If the path cannot be read, or has no images. The error is a clause about "it".
    pub fn open(path: &Path, scratch: &Path) -> io::Result<Archive> {
        let files = match path.metadata()? {
            kind if kind.is_dir() => Files::Directory(path.to_owned()),
            kind if kind.is_file() => Files::of_archive(path, scratch)?,
            _ => return Err(invalid("it is neither a file nor a directory")),
        };
        let has = |name: &str| files.open(Path::new(name)).is_ok();
        let images = if has("index.json") && !has("manifest.json") {
            files.images_of_layout()?
        } else if has("manifest.json") {
            files.document(Path::new("manifest.json"))?
        } else {
            return Err(invalid(
                "it has neither manifest.json nor index.json; `docker save` writes those, and `docker export` does not",
            ));
        };
        Ok(Archive { files, images })
    }

    pub fn images(&self) -> &[Entry] {
        &self.images
    }

    /// Returns the image with a name, or else the only one.
    pub(super) fn select(&self, name: Option<&str>) -> io::Result<&Entry> {
        let names =
            || Vec::from_iter(self.images.iter().flat_map(Entry::names).map(String::as_str)).join(", ");
        let Some(first) = self.images.first() else {
            return Err(invalid(format!("it has no image for linux/{}", Platform::own_architecture())));
        };
        match name {
            Some(name) => self
                .images
                .iter()
                .find(|image| image.has_name(name))
                .ok_or_else(|| invalid(format!("it has no image with that name, but these: {}", names()))),
            None if self.images.iter().all(|image| image.config == first.config) => Ok(first),
            None => Err(invalid(format!("it has several images, so add `:` and one of: {}", names()))),
        }
    }

    /// Returns the bytes of an image's configuration.
    pub(super) fn description_of(&self, image: &Entry) -> io::Result<Vec<u8>> {
        self.files.bytes_of(&image.config)
    }

    pub fn config_of(&self, image: &Entry) -> Option<Config> {
        self.files.document::<Description>(&image.config).ok()?.config
    }

    /// Returns the bytes of a layer as they are stored. The reader is valid until the next call.
    pub(super) fn layer(&self, path: &Path) -> io::Result<io::Take<File>> {
        self.files.open(path)
    }
}
