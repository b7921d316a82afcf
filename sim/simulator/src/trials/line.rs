//! The replay line, a command line that repeats a trial: `trial replay era=2.8.0 profile=elections seed=4711
//! version=0.1.0 plan=0123456789abcdef`.
//!
//! One version of Trial generates the same scenario from a seed on every machine. The line includes the version and the
//! hash of the scenario (`plan=`). If another version generates a different scenario, it refuses to run the line. It
//! refers the user to the scenario file in `found/`, which can still be replayed.

use super::profile::Profile;
use crate::language::check::eras::Override;
use crate::language::check::given::Given;
use kafka::era::Release;
use std::fmt;

/// A replay line: the replay line with everything that is needed to generate a trial again.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Line {
    /// The Kafka release.
    pub era: Release,
    pub profile: Profile,
    /// The seed from which the random scenario is generated.
    pub seed: u64,
    /// The rules that the user has overridden (`rule=NAME=VALUE`).
    pub rules: Vec<Override>,
    /// The properties (such as `acked-durable`) whose violation fails the trial. Empty means all of them.
    pub properties: Vec<String>,
    /// The scenario file that supplies the cluster, if any.
    pub cluster: Option<String>,
    /// The Kafka settings that the user gave with `--set`. They override the randomly generated settings.
    pub set: Vec<Given>,
    /// The version of Trial that generated the scenario.
    pub version: String,
    /// The hash of the generated scenario's text. `trial replay` uses it to check that it has generated the same
    /// scenario again.
    pub plan: u64,
}

impl fmt::Display for Line {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Line { era, profile, seed, rules, properties, cluster, set, version, plan } = self;
        write!(f, "trial replay era={era} profile={profile} seed={seed}")?;
        for (rule, value) in rules {
            write!(f, " rule={rule}={value}")?;
        }
        for property in properties {
            write!(f, " property={property}")?;
        }
        f.write_str(&given(cluster.as_deref(), set))?;
        write!(f, " version={version} plan={plan:016x}")
    }
}

/// Formats the `cluster=` and `set=` arguments of a replay line, each preceded by a space.
pub(super) fn given(cluster: Option<&str>, set: &[Given]) -> String {
    let cluster = cluster.map(|file| format!(" cluster={}", escape_word(file)));
    let set = set.iter().map(|(name, value)| format!(" set={name}={}", escape_word(value)));
    cluster.into_iter().chain(set).collect()
}

/// Escapes spaces and `%`, so that the text is a single argument in a replay line.
fn escape_word(text: &str) -> String {
    text.replace('%', "%25").replace(' ', "%20")
}
