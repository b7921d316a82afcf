//! The parameters that all parts of a split `trial explore` run share. The results of two parts can be combined only if
//! all these parameters are equal.

use crate::scenarios::problem::Problem;
use crate::search::explore::base_cluster::{BaseCluster, Own};
use crate::search::explore::trial::Question;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::time::Duration;
use xxhash_rust::xxh3::xxh3_64;

/// Identifies this build of Trial by its version and a hash of its sources (from `build.rs`). The hash is needed
/// because different builds can have the same version.
pub(in crate::search::explore) const BUILD: &str =
    concat!(env!("CARGO_PKG_VERSION"), "+", env!("TRIAL_SOURCES"));

/// The options of a `trial explore` run that is split into parts.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Search {
    era: String,
    profile: String,
    rules: Vec<(String, String)>,
    properties: Vec<String>,
    /// The name of the file given with `--cluster`, and the cluster that the file defines. Processes that share one
    /// `trial explore` run must use the same cluster, but may use different file names.
    cluster: Option<(String, Value)>,
    set: Vec<(String, String)>,
    /// The seed of the first test run.
    pub seed: u64,
    trials: Option<u64>,
    during: Option<Duration>,
    /// The number of processes across which the random test runs are split.
    pub parts: u64,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    is_guided: bool,
}

impl Search {
    /// Creates the parameters of a `trial explore` run that starts at `seed`. `trials` limits the total number of test
    /// runs, and `during` limits the running time of each part.
    pub fn of(
        question: &Question,
        seed: u64,
        trials: Option<u64>,
        during: Option<Duration>,
        parts: u64,
    ) -> Search {
        let cluster = |own: &Own| {
            (own.file.clone(), serde_json::to_value(&own.cluster).expect("a cluster serializes to JSON"))
        };
        Search {
            era: question.era.release.to_string(),
            profile: question.any_profile().name().to_owned(),
            rules: question.overrides(),
            properties: question.properties.clone(),
            cluster: question.ground.cluster.as_ref().map(cluster),
            set: question.ground.set.clone(),
            seed,
            trials,
            during,
            parts,
            is_guided: false,
        }
    }

    /// Returns the same parameters for a guided search, if `is_guided` is true.
    #[cfg(feature = "cli")]
    pub(crate) fn guided(self, is_guided: bool) -> Search {
        Search { is_guided, ..self }
    }

    /// Returns the inputs of the scenario generator (Kafka release, fault profile and so on) that these `trial explore`
    /// options specify.
    ///
    /// # Errors
    /// If the options name a Kafka release, release-dependent behaviour, fault profile or property that this build does
    /// not know.
    pub fn question(&self) -> Result<Question, Problem> {
        let own = |(file, cluster)| serde_json::from_value(cluster).map(|cluster| Own { file, cluster });
        let cluster = self.cluster.clone().map(own).transpose();
        let cluster = cluster.map_err(|error| {
            Problem::new(format!(
                "cannot read the cluster definition in the result files of `trial explore --part`: {error}"
            ))
        })?;
        let question = Question::read(&self.era, &self.rules, &self.profile, &self.properties)?;
        Ok(Question { ground: BaseCluster { cluster, set: self.set.clone() }, ..question })
    }

    /// Compares the command-line options of two `trial explore` runs. Returns the first option that differs, once with
    /// its value in `self` and once with its value in `other`.
    pub(in crate::search::explore) fn difference(&self, other: &Search) -> Option<(String, String)> {
        self.terms().into_iter().zip(other.terms()).find(|(own, other)| own != other)
    }

    fn terms(&self) -> [String; 11] {
        fn flag(name: &str, values: impl IntoIterator<Item = impl std::fmt::Display>) -> String {
            let each: Vec<String> = values.into_iter().map(|value| format!("--{name} {value}")).collect();
            if each.is_empty() { format!("no --{name}") } else { each.join(" ") }
        }
        let Search { era, profile, rules, properties, cluster, set, seed, trials, during, parts, is_guided } =
            self;
        let pair = |(name, value): &(String, String)| format!("{name}={value}");
        let hashed = |(_, cluster): &(String, Value)| {
            let cluster_definition_hash = xxh3_64(cluster.to_string().as_bytes());
            format!("(a cluster definition with hash {cluster_definition_hash:016x})")
        };
        [
            flag("era", [era]),
            flag("profile", [profile]),
            flag("rule", rules.iter().map(pair)),
            flag("property", properties),
            flag("cluster", cluster.iter().map(hashed)),
            flag("set", set.iter().map(pair)),
            flag("seed", [seed]),
            flag("trials", trials),
            flag("for", during.map(|time| format!("{time:?}"))),
            format!("--part K/{parts}"),
            if *is_guided { "--guided" } else { "no --guided" }.to_owned(),
        ]
    }
}
