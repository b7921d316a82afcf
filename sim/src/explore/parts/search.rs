//! What all parts of one search have in common. Parts that differ in any of it cannot be added up.

use crate::explore::ground::{Ground, Own};
use crate::explore::trial::Question;
use crate::scenario::problem::Problem;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::time::Duration;
use xxhash_rust::xxh3::xxh3_64;

/// This Trial. Many states of the code have one version, so the hash of the sources belongs to it (`build.rs`).
pub(super) const BUILD: &str = concat!(env!("CARGO_PKG_VERSION"), "+", env!("TRIAL_SOURCES"));

/// A search, as it was asked for.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Search {
    era: String,
    profile: String,
    rules: Vec<(String, String)>,
    properties: Vec<String>,
    /// The name of the file, which may differ from machine to machine, and the cluster in it.
    cluster: Option<(String, Value)>,
    set: Vec<(String, String)>,
    /// The seed of the first trial.
    pub seed: u64,
    trials: Option<u64>,
    during: Option<Duration>,
    /// Into how many parts it is cut.
    pub parts: u64,
}

impl Search {
    /// A search from a seed on: of so many trials in all, or for so long in each part.
    pub fn of(
        question: &Question,
        seed: u64,
        trials: Option<u64>,
        during: Option<Duration>,
        parts: u64,
    ) -> Search {
        let cluster =
            |own: &Own| (own.file.clone(), serde_json::to_value(&own.cluster).expect("a cluster is JSON"));
        Search {
            era: question.era.release.to_string(),
            profile: question.profile.name().to_owned(),
            rules: question.rules.clone(),
            properties: question.properties.clone(),
            cluster: question.ground.cluster.as_ref().map(cluster),
            set: question.ground.set.clone(),
            seed,
            trials,
            during,
            parts,
        }
    }

    /// What its trials ask.
    ///
    /// # Errors
    /// If it names what this Trial does not know.
    pub fn question(&self) -> Result<Question, Problem> {
        let own = |(file, cluster)| serde_json::from_value(cluster).map(|cluster| Own { file, cluster });
        let cluster = self.cluster.clone().map(own).transpose();
        let cluster = cluster
            .map_err(|error| Problem::new(format!("the cluster of the parts cannot be read: {error}")))?;
        let question = Question::read(&self.era, &self.rules, &self.profile, &self.properties)?;
        Ok(Question { ground: Ground { cluster, set: self.set.clone() }, ..question })
    }

    /// The first term in which another search differs: as this one has it, and as the other has it.
    pub(super) fn difference(&self, other: &Search) -> Option<(String, String)> {
        self.terms().into_iter().zip(other.terms()).find(|(own, other)| own != other)
    }

    fn terms(&self) -> [String; 10] {
        fn flag(name: &str, values: impl IntoIterator<Item = impl std::fmt::Display>) -> String {
            let each: Vec<String> = values.into_iter().map(|value| format!("--{name} {value}")).collect();
            if each.is_empty() { format!("no --{name}") } else { each.join(" ") }
        }
        let Search { era, profile, rules, properties, cluster, set, seed, trials, during, parts } = self;
        let pair = |(name, value): &(String, String)| format!("{name}={value}");
        let hashed = |(_, cluster): &(String, Value)| {
            format!("of hash {:016x}", xxh3_64(cluster.to_string().as_bytes()))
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
        ]
    }
}
