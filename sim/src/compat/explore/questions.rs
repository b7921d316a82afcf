//! The released parameters of a search, and replay lines. Three working fields have no released counterpart:
//!
//! - The profiles `log` and `load` are stored as `Profile::Everything` with the entry `profile=NAME` in `rules`.
//! - The applications of a user's file are stored as JSON in `cluster.eras`.
//! - Retention is mixed in unless `phases` is `Fixed`.

use super::generators::Drawn;
use super::results::Outcome;
use crate::search::explore::line_reading;
use crate::search::explore::parts::SplitSearch;
use kafka::era::{Era, Release};
use simulator::compat::convert::{Convert, mirror};
use simulator::compat::grammar::Cluster;
use simulator::compat::grammar::Parsed;
use simulator::compat::grammar::ValidScenario;
use simulator::compat::profiles::{AnyProfile, FaultKind, Profile, released_kinds};
use simulator::compat::shared::APPLICATIONS_KEY;
use simulator::scenarios::eras::Override;
use simulator::scenarios::file::Phases;
use simulator::scenarios::given::Given;
use simulator::scenarios::problem::Problem;
use simulator::scenarios::run::{Onlooker, RunResult};
use simulator::scenarios::syntax::json;
use simulator::search::explore::{base_cluster, line, profile, trial};
use std::fmt;
use std::time::Duration;

/// The name of the entry in `rules` that holds a profile. No rule has this name.
const PROFILE_KEY: &str = "profile";

/// Returns the released fields `profile` and `rules`.
fn stored(profile: profile::Profile, mut rules: Vec<Override>) -> (Profile, Vec<Override>) {
    let profile = AnyProfile::from_working(profile);
    if !matches!(profile, AnyProfile::Basic(_)) {
        rules.push((PROFILE_KEY.to_owned(), profile.name().to_owned()));
    }
    (profile.base(), rules)
}

fn profile_in(base: Profile, rules: &[Override]) -> AnyProfile {
    let named = rules.iter().find(|(name, _)| name == PROFILE_KEY);
    let named = named.and_then(|(_, name)| AnyProfile::read(name).ok());
    named.filter(|named| named.base() == base).unwrap_or(AnyProfile::Basic(base))
}

fn overrides_in(rules: &[Override]) -> Vec<Override> {
    rules.iter().filter(|(name, _)| name != PROFILE_KEY).cloned().collect()
}

/// The cluster of the user's scenario file.
#[derive(Clone, PartialEq, Debug)]
pub struct Own {
    pub file: String,
    pub cluster: Cluster,
}

impl Convert for Own {
    type Working = base_cluster::Own;

    fn into_working(self) -> base_cluster::Own {
        let mut cluster = self.cluster.into_working();
        let json = cluster.take_released_applications();
        let applications = json.and_then(|json| json::from_str(&json).ok());
        base_cluster::Own { file: self.file, cluster, applications }
    }

    fn from_working(base_cluster::Own { file, mut cluster, applications }: base_cluster::Own) -> Own {
        let json = applications.map(|it| serde_json::to_string(&it).expect("scenarios serialize to JSON"));
        cluster.eras.0.extend(json.map(|json| (APPLICATIONS_KEY.to_owned(), json)));
        Own { file, cluster: Cluster::from_working(cluster) }
    }
}

impl Own {
    pub fn read(file: &str, era: &Era) -> Result<Own, Problem> {
        crate::search::explore::cluster_file::read_own(file, era, Default::default()).map(Own::from_working)
    }

    pub fn of(parsed: Parsed, file: &str, era: &Era) -> Result<Own, Problem> {
        base_cluster::Own::of(parsed.into_working(), file, era, Default::default()).map(Own::from_working)
    }
}

mirror! {
    /// The cluster and the settings that the user gives as the basis of plans.
    #[derive(Clone, PartialEq, Debug, Default)]
    pub struct BaseCluster = base_cluster::BaseCluster { cluster: Option<Own>, set: Vec<Given> }

    /// The parsed arguments of a replay line.
    #[derive(Clone, Debug)]
    pub struct Asked = line_reading::Asked { question: Question, seed: u64, version: Option<String>, plan: Option<u64> }
}

impl BaseCluster {
    pub fn is_drawn(&self) -> bool {
        self.to_working().is_generated()
    }

    pub fn check(&self, era: &Era, profile: Profile) -> Result<(), Problem> {
        self.to_working().check(era, profile.working())
    }

    pub fn notes(&self, era: &Era, profile: Profile) -> Vec<String> {
        self.to_working().notes(era, profile.working())
    }
}

/// The parameters of a search.
#[derive(Clone, Debug)]
pub struct Question {
    pub era: Era,
    /// The overridden rules, and `profile=NAME` for a profile that [`Profile`] lacks.
    pub rules: Vec<Override>,
    pub profile: Profile,
    pub properties: Vec<String>,
    pub ground: BaseCluster,
    pub phases: Phases,
}

impl Convert for Question {
    type Working = trial::Question;

    fn into_working(self) -> trial::Question {
        let (profile, rules) = (self.any_profile().into_working(), self.overrides());
        let Question { era, properties, ground, phases, .. } = self;
        let is_simplified = phases == Phases::Fixed;
        trial::Question {
            era,
            rules,
            profile,
            properties,
            base: ground.into_working(),
            phases,
            is_simplified,
        }
    }

    fn from_working(question: trial::Question) -> Question {
        let trial::Question { era, rules, profile, properties, base, phases, is_simplified: _ } = question;
        let (profile, rules) = stored(profile, rules);
        Question { era, rules, profile, properties, ground: BaseCluster::from_working(base), phases }
    }
}

impl Question {
    pub fn read(
        era: &str,
        rules: &[Override],
        profile: &str,
        properties: &[String],
    ) -> Result<Question, Problem> {
        trial::Question::read(era, rules, profile, properties).map(Question::from_working)
    }

    pub fn any_profile(&self) -> AnyProfile {
        profile_in(self.profile, &self.rules)
    }

    pub fn overrides(&self) -> Vec<Override> {
        overrides_in(&self.rules)
    }

    pub fn notes(&self) -> Vec<String> {
        self.to_working().notes()
    }

    pub fn on(self, ground: BaseCluster) -> Result<Question, Problem> {
        self.into_working().on(ground.into_working()).map(Question::from_working)
    }

    pub fn kinds(&self) -> Vec<FaultKind> {
        released_kinds(self.to_working().kinds()).collect()
    }

    pub fn plan(&self, seed: u64) -> (Drawn, ValidScenario) {
        Convert::from_working(self.to_working().plan(seed))
    }

    pub fn line(&self, seed: u64, drawn: &Drawn) -> Line {
        Line::from_working(self.to_working().line(seed, &drawn.to_working()))
    }

    pub fn line_in_short(&self, seed: u64) -> String {
        self.to_working().line_in_short(seed)
    }

    pub fn trial(&self, seed: u64) -> Outcome {
        Outcome::from_working(self.to_working().trial(seed))
    }

    pub fn attributed_trial(&self, seed: u64) -> Outcome {
        Outcome::from_working(self.to_working().attributed_trial(seed))
    }

    pub fn judged_trial(&self, seed: u64) -> Outcome {
        Outcome::from_working(self.to_working().judged_trial(seed))
    }

    pub fn trial_watched(&self, seed: u64, other: Option<Onlooker<'_>>) -> Outcome {
        Outcome::from_working(self.to_working().trial_watched(seed, other))
    }

    pub fn fails_by(&self, result: &RunResult) -> Vec<&'static str> {
        self.to_working().fails_by(result)
    }
}

impl SplitSearch {
    pub fn of(
        question: &Question,
        seed: u64,
        trials: Option<u64>,
        during: Option<Duration>,
        parts: u64,
    ) -> SplitSearch {
        SplitSearch::new(&question.to_working(), seed, trials, during, parts)
    }

    pub fn question(&self) -> Result<Question, Problem> {
        self.to_question().map(Question::from_working)
    }
}

/// A replay line: the `trial replay` command that generates a trial again.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Line {
    pub era: Release,
    pub profile: Profile,
    pub seed: u64,
    /// The overridden rules, and `profile=NAME` for a profile that [`Profile`] lacks.
    pub rules: Vec<Override>,
    pub properties: Vec<String>,
    pub cluster: Option<String>,
    pub set: Vec<Given>,
    pub version: String,
    pub plan: u64,
}

impl Convert for Line {
    type Working = line::Line;

    fn into_working(self) -> line::Line {
        let (profile, rules) = (self.any_profile().into_working(), overrides_in(&self.rules));
        let Line { era, seed, properties, cluster, set, version, plan, .. } = self;
        line::Line { era, profile, seed, rules, properties, cluster, set, version, plan }
    }

    fn from_working(line: line::Line) -> Line {
        let line::Line { era, profile, seed, rules, properties, cluster, set, version, plan } = line;
        let (profile, rules) = stored(profile, rules);
        Line { era, profile, seed, rules, properties, cluster, set, version, plan }
    }
}

impl Line {
    pub fn any_profile(&self) -> AnyProfile {
        profile_in(self.profile, &self.rules)
    }
}

impl fmt::Display for Line {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.to_working().fmt(f)
    }
}

pub fn read(words: &[String]) -> Result<Asked, Problem> {
    line_reading::read(words).map(Asked::from_working)
}

impl Asked {
    pub fn question_of_its_time(&self) -> Question {
        Question::from_working(self.to_working().matching_question())
    }

    pub fn plan_of_its_time(&self) -> (Drawn, ValidScenario) {
        Convert::from_working(self.to_working().generate())
    }

    pub fn check_plan(&self, drawn: u64) -> Result<(), Problem> {
        self.to_working().check_plan(drawn)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_profile_is_stored_without_changing_the_overrides() {
        assert!(kafka::rules::Rules::list().iter().all(|rule| rule.name != PROFILE_KEY));
        let overrides = vec![("truncation".to_owned(), "to-epoch-end".to_owned())];
        for profile in AnyProfile::all() {
            let (base, rules) = stored(profile.into_working(), overrides.clone());
            assert_eq!((profile_in(base, &rules), overrides_in(&rules)), (profile, overrides.clone()));
        }
    }
}
