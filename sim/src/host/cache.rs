//! The directory in which Trial keeps what takes long to make: real Kafka's jars, and unpacked images.

use std::io;
use std::path::PathBuf;

/// # Errors
/// If the user has no home directory.
pub(crate) fn cache_directory() -> io::Result<PathBuf> {
    let chosen = std::env::var_os("XDG_CACHE_HOME").map(PathBuf::from).filter(|path| path.is_absolute());
    let usual = || std::env::home_dir().map(|home| home.join(".cache"));
    let cache = chosen
        .or_else(usual)
        .ok_or_else(|| io::Error::other("there is no cache directory: set XDG_CACHE_HOME"))?;
    Ok(cache.join("trial"))
}
