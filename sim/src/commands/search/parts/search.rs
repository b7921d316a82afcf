//! The parameters that all parts of a split `trial explore` run share. The results of two parts can be combined only if
//! all these parameters are equal.

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use simulator::language::grammar::cluster::Cluster;
use simulator::language::syntax::json;
use simulator::language::syntax::problem::Problem;
use simulator::trials::base_cluster::{BaseCluster, Own};
use simulator::trials::trial::Question;
use std::time::Duration;
use xxhash_rust::xxh3::xxh3_64;

/// The options of a `trial explore` run that is split into parts.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct SplitSearch {
    era: String,
    profile: String,
    rules: Vec<(String, String)>,
    properties: Vec<String>,
    /// The name of the file given with `--cluster`, and the cluster that the file defines. Processes that share one
    /// `trial explore` run must use the same cluster, but may use different file names.
    cluster: Option<(String, Value)>,
    /// The applications of the file given with `--cluster`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    applications: Option<Value>,
    set: Vec<(String, String)>,
    /// The seed of the first trial.
    pub seed: u64,
    trials: Option<u64>,
    during: Option<Duration>,
    /// The number of processes across which the trials are split.
    pub parts: u64,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    is_guided: bool,
}

impl SplitSearch {
    /// Creates the parameters of a `trial explore` run that starts at `seed`. `trials` limits the total number of
    /// trials, and `during` limits the running time of each part.
    pub fn new(
        question: &Question,
        seed: u64,
        trials: Option<u64>,
        during: Option<Duration>,
        parts: u64,
    ) -> SplitSearch {
        let own = question.base.cluster.as_ref();
        SplitSearch {
            era: question.era.release.to_string(),
            profile: question.profile.name().to_owned(),
            rules: question.rules.clone(),
            properties: question.properties.clone(),
            cluster: own.map(|own| (own.file.clone(), json!(own.cluster))),
            applications: own
                .and_then(|own| own.applications.as_ref())
                .map(|applications| json!(applications)),
            set: question.base.set.clone(),
            seed,
            trials,
            during,
            parts,
            is_guided: false,
        }
    }

    /// Returns the same parameters for a guided search, if `is_guided` is true.
    pub fn guided(self, is_guided: bool) -> SplitSearch {
        SplitSearch { is_guided, ..self }
    }

    /// Returns the inputs of the scenario generator (Kafka release, profile and so on) that these `trial explore`
    /// options specify.
    ///
    /// # Errors
    /// If the options name a Kafka release, rule, profile or property that this build does not know.
    pub fn to_question(&self) -> Result<Question, Problem> {
        let cluster = self.own().map_err(|error| {
            Problem::new(format!(
                "cannot read the cluster definition in the result files of `trial explore --part`: {error}"
            ))
        })?;
        let question = Question::read(&self.era, &self.rules, &self.profile, &self.properties)?;
        Ok(Question { base: BaseCluster { cluster, set: self.set.clone() }, ..question })
    }

    /// Returns the cluster and the applications of the file given with `--cluster`.
    fn own(&self) -> serde_json::Result<Option<Own>> {
        let Some((file, cluster)) = &self.cluster else { return Ok(None) };
        let cluster: Cluster = json::from_value(cluster)?;
        let applications = self.applications.as_ref().map(json::from_value).transpose()?;
        Ok(Some(Own { file: file.clone(), cluster, applications }))
    }

    /// Compares the command-line options of two `trial explore` runs. Returns the first option that differs, once with
    /// its value in `self` and once with its value in `other`.
    pub(in crate::commands::search) fn difference(&self, other: &SplitSearch) -> Option<(String, String)> {
        self.terms().into_iter().zip(other.terms()).find(|(own, other)| own != other)
    }

    fn terms(&self) -> [String; 11] {
        fn flag(name: &str, values: impl IntoIterator<Item = impl std::fmt::Display>) -> String {
            let each: Vec<String> = values.into_iter().map(|value| format!("--{name} {value}")).collect();
            if each.is_empty() { format!("no --{name}") } else { each.join(" ") }
        }
        let SplitSearch {
            era,
            profile,
            rules,
            properties,
            cluster,
            applications,
            set,
            seed,
            trials,
            during,
            parts,
            is_guided,
        } = self;
        let pair = |(name, value): &(String, String)| format!("{name}={value}");
        let hashed = |(_, cluster): &(String, Value)| {
            let definition = match self.own() {
                Ok(Some(own)) => json!([own.cluster, own.applications]),
                _ => json!([cluster, applications]),
            };
            format!("(a cluster definition with hash {:016x})", xxh3_64(definition.to_string().as_bytes()))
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::input::parse::parse;
    use simulator::language::syntax::source::Source;

    #[test]
    fn applications_that_are_stored_in_the_cluster_belong_to_the_same_search() {
        let text = r#"{
          "title": "A workload", "verdicts": { "3.9": "holds" },
          "cluster": { "brokers": 3, "topics": { "orders": {} } },
          "steps": [{ "workload": { "to": "orders-0", "every": "200ms", "count": 10 } }, { "run_for": "5s" }]
        }"#;
        let question = Question::read("3.9", &[], "elections", &[]).unwrap();
        let own =
            Own::of(parse(Source::of("x.json", text)).unwrap(), "x.json", &question.era, question.profile);
        let question = question.on(BaseCluster { cluster: own.ok(), set: Vec::new() }).unwrap();
        let search = SplitSearch::new(&question, 1, None, None, 1);
        let mut stored = search.clone();
        let applications = stored.applications.take().expect("the file has a workload");
        assert!(search.difference(&stored).is_some());
        stored.cluster.as_mut().unwrap().1["eras"] = json!({ "\u{0}applications": applications.to_string() });
        let content =
            crate::migration::corpus::to_current(json!({ "search": stored, "plans": [] }), 1).unwrap();
        assert_eq!(search.difference(&json::from_value(&content["search"]).unwrap()), None);
    }
}
