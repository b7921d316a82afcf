//! The settings that name a broker's log directories (`log.dirs`, `metadata.log.dir`, `cordoned.log.dirs`).
//!
//! The simulator uses the paths in these settings only if `log.dirs` lists several directories. Otherwise the broker
//! keeps its partitions and its metadata log in `/kafka-logs`.

use super::ConfigError;
use super::values::Values;
use crate::time::Micros;
use std::sync::Arc;

/// The path of the log directory of a broker that has only one.
pub(crate) const ONLY_DIRECTORY: &str = "/kafka-logs";

const CORDONED: &str = "cordoned.log.dirs";
const METADATA: &str = "metadata.log.dir";
const FAILURE_TIMEOUT: &str = "log.dir.failure.timeout.ms";

/// The log directories of a broker.
#[derive(Clone, PartialEq, Debug)]
pub struct LogDirsConfig {
    /// The paths from `log.dirs`, or else from `log.dir`. There is at least one.
    pub paths: Vec<Arc<str>>,
    /// `metadata.log.dir`: the directory of the KRaft metadata log. The default is the first log directory.
    pub metadata: Arc<str>,
    /// `cordoned.log.dirs` (from 4.3 on): the directories that get no new replicas.
    pub cordoned: Vec<Arc<str>>,
    /// `log.dir.failure.timeout.ms`: how long a KRaft broker tries to report a failed directory before it shuts down.
    pub failure_timeout: Micros,
}

impl LogDirsConfig {
    /// The names of the broker settings for log directories. They affect the simulation only if a broker has several
    /// log directories.
    pub const SETTINGS: &[&str] = &["log.dirs", "log.dir", METADATA, CORDONED, FAILURE_TIMEOUT];

    /// Reads the log directories from the settings of a broker.
    pub(super) fn of_broker(values: &Values<'_>) -> Result<LogDirsConfig, ConfigError> {
        let failure_timeout = values.span(&[FAILURE_TIMEOUT])?.unwrap_or(Micros::ZERO);
        let name = if values.is_given("log.dirs") { "log.dirs" } else { "log.dir" };
        let paths = paths_in(values, name)?;
        if paths.len() < 2 {
            let metadata: Arc<str> = ONLY_DIRECTORY.into();
            let paths = vec![Arc::clone(&metadata)];
            return Ok(LogDirsConfig { paths, metadata, cordoned: Vec::new(), failure_timeout });
        }
        if !are_separate(&paths) {
            let expected = "distinct absolute paths that are not nested, such as `/data/a,/data/b`";
            return Err(values.not_simulated(name, expected));
        }
        let metadata = match &paths_in(values, METADATA)?[..] {
            [] => Arc::clone(&paths[0]),
            [path] if paths.contains(path) => Arc::clone(path),
            own @ [path] if are_separate(&[&paths, own].concat()) => Arc::clone(path),
            _ => {
                let expected = "one of the broker's log directories, or one absolute path outside them";
                return Err(values.not_simulated(METADATA, expected));
            }
        };
        let cordoned = paths_in(values, CORDONED)?;
        if !cordoned.iter().all(|path| paths.contains(path))
            || paths.iter().all(|path| cordoned.contains(path))
        {
            let log_dirs_setting = name;
            let expected =
                format!("directories from `{log_dirs_setting}`; cordoning all of them is not simulated");
            return Err(values.not_simulated(CORDONED, expected));
        }
        Ok(LogDirsConfig { paths, metadata, cordoned, failure_timeout })
    }

    /// Returns whether the broker has more than one log directory.
    pub fn are_several(&self) -> bool {
        self.paths.len() > 1
    }

    /// Returns the position of a log directory in `log.dirs`.
    pub fn position(&self, path: &str) -> Option<usize> {
        self.paths.iter().position(|known| **known == *path)
    }
}

/// Returns the comma-separated paths that the user gave for a setting, without trailing slashes.
fn paths_in(values: &Values<'_>, name: &str) -> Result<Vec<Arc<str>>, ConfigError> {
    let text = values.without_defaults().text(&[name])?.flatten().unwrap_or_default();
    let paths = text.split(',').map(str::trim).filter(|path| !path.is_empty());
    Ok(paths.map(|path| path.trim_end_matches('/').into()).collect())
}

/// Returns whether all paths are absolute and normalized, and none is equal to another or inside another.
fn are_separate(paths: &[Arc<str>]) -> bool {
    let is_normal = |path: &str| {
        path.strip_prefix('/')
            .is_some_and(|rest| rest.split('/').all(|name| !matches!(name, "" | "." | "..")))
    };
    let is_within = |path: &str, outer: &str| {
        path.strip_prefix(outer).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
    };
    paths
        .iter()
        .all(|path| is_normal(path) && paths.iter().filter(|outer| is_within(path, outer)).count() == 1)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::BrokerConfig;
    use crate::era::{Era, Release};
    use crate::ids::BrokerId;

    fn read(settings: &[(&str, &str)]) -> Result<LogDirsConfig, String> {
        let settings: Vec<_> =
            settings.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect();
        let config = BrokerConfig::new(&Era::of(Release::new(4, 3, 0)), BrokerId(0), &settings);
        config.map(|config| config.log_dirs).map_err(|error| error.name)
    }

    #[test]
    fn one_directory_is_the_default_directory() {
        assert_eq!(read(&[("log.dirs", "relative"), (METADATA, "/meta")]), read(&[]));
    }

    #[test]
    fn the_metadata_log_is_in_the_first_directory_by_default() {
        let config = read(&[("log.dirs", "/data/a/, /data/ab")]).unwrap();
        assert_eq!((&*config.metadata, config.position("/data/ab")), ("/data/a", Some(1)));
        assert_eq!(&*read(&[("log.dir", "/a,/b"), (METADATA, "/meta")]).unwrap().metadata, "/meta");
    }

    #[test]
    fn overlapping_relative_and_unknown_paths_are_refused() {
        for paths in ["/a,/a", "/a,/a/b", "/a,b", "/a,/", "/a,/b/../c"] {
            assert_eq!(read(&[("log.dirs", paths)]), Err("log.dirs".to_owned()), "{paths}");
        }
        for (name, value) in [(METADATA, "/a/meta"), (CORDONED, "/c"), (CORDONED, "*"), (CORDONED, "/a,/b")] {
            assert_eq!(read(&[("log.dirs", "/a,/b"), (name, value)]), Err(name.to_owned()), "{value}");
        }
    }
}
