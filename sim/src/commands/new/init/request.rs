//! The options of `trial init`.

use std::path::{Path, PathBuf};

/// What the user has asked for.
pub struct Request<'a> {
    /// The directory of the project, and that of the system file.
    pub root: &'a Path,
    pub home: &'a Path,
    /// Without any, the Compose files are looked for.
    pub compose: &'a [PathBuf],
    pub profiles: &'a [String],
    /// Archives, OCI layouts, and directories with those, besides the project's.
    pub images: &'a [PathBuf],
    pub is_for_host: bool,
}
