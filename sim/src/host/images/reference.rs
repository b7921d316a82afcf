//! The ways to name an image: by the name that an engine has for it, or by the path of an archive or an OCI layout.

use std::fmt;
use std::path::{Path, PathBuf};

/// What skopeo and Podman write before a path. The content shows the format, so these only mark a path.
const TRANSPORTS: [&str; 3] = ["docker-archive:", "oci-archive:", "oci:"];

const ARCHIVE_ENDINGS: [&str; 4] = [".tar", ".tar.gz", ".tgz", ".tar.zst"];

/// What an engine adds to a name that has no registry.
const IMPLIED_PREFIXES: [&str; 4] = ["index.docker.io/", "docker.io/", "localhost/", "library/"];

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Reference {
    OfEngine(String),
    /// `name` selects one of several images.
    Saved {
        path: PathBuf,
        name: Option<String>,
    },
}

/// Returns the form in which two names of one image are equal, such as `redis` and `docker.io/library/redis:latest`.
pub(crate) fn full_name(name: &str) -> String {
    let mut name = name;
    for prefix in IMPLIED_PREFIXES {
        name = name.strip_prefix(prefix).unwrap_or(name);
    }
    let has_tag = name.rsplit('/').next().is_some_and(|last| last.contains(':'));
    if has_tag { name.to_owned() } else { format!("{name}:latest") }
}

impl Reference {
    /// Returns whether a path has the name of an archive, or is an OCI layout.
    pub fn is_saved(path: &Path) -> bool {
        let name = path.to_string_lossy();
        ARCHIVE_ENDINGS.iter().any(|ending| name.ends_with(ending)) || path.join("oci-layout").is_file()
    }

    /// Reads `NAME`, `PATH` or `PATH:NAME`. A path is relative to `directory`.
    ///
    /// # Errors
    /// If the text is neither a path nor a name.
    pub fn parse(text: &str, directory: &Path) -> Result<Reference, String> {
        let after_transport = TRANSPORTS.iter().find_map(|transport| text.strip_prefix(transport));
        let rest = after_transport.unwrap_or(text);
        let (path, name) = match rest.split_once(':') {
            Some((path, name)) if !directory.join(rest).exists() => (path, Some(name.to_owned())),
            _ => (rest, None),
        };
        if after_transport.is_some()
            || path.starts_with(['.', '/'])
            || Reference::is_saved(&directory.join(path))
        {
            return Ok(Reference::Saved { path: directory.join(path), name });
        }
        let is_allowed = |letter: char| letter.is_ascii_alphanumeric() || "._-/:@".contains(letter);
        if text.starts_with(|first: char| first.is_ascii_alphanumeric()) && text.chars().all(is_allowed) {
            return Ok(Reference::OfEngine(text.to_owned()));
        }
        Err("expected the name of an image, such as postgres:16, or a path, such as ./app.tar".to_owned())
    }
}

impl fmt::Display for Reference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Reference::OfEngine(name) => f.write_str(name),
            Reference::Saved { path, name: None } => path.display().fmt(f),
            Reference::Saved { path, name: Some(name) } => write!(f, "{}:{name}", path.display()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_is_told_from_a_name() {
        let parse = |text| Reference::parse(text, Path::new("d"));
        let saved = |path: &str, name: Option<&str>| Reference::Saved {
            path: path.into(),
            name: name.map(Into::into),
        };
        assert_eq!(parse("host:5000/a/b:1"), Ok(Reference::OfEngine("host:5000/a/b:1".to_owned())));
        assert_eq!(parse("all.tar:redis:7"), Ok(saved("d/all.tar", Some("redis:7"))));
        assert_eq!(parse("oci:layout"), Ok(saved("d/layout", None)));
        assert!(parse("--help").is_err() && parse("a b").is_err());
        assert_eq!(full_name("docker.io/library/redis"), full_name("redis:latest"));
    }
}
