//! The replay line, a command line that repeats a random test run:
//! `trial replay era=2.8.0 profile=elections seed=4711 version=0.1.0 plan=0123456789abcdef`.
//!
//! One version of Trial generates the same scenario from a seed on every machine. The line includes the version and the
//! hash of the scenario (`plan=`). If another version generates a different scenario, it refuses to run the line. It
//! refers the user to the scenario file in `found/`, which can still be replayed.

use super::any_profile::overrides_in;
use super::base_cluster::{BaseCluster, Own};
use super::plan::{self, Drawn, Generation};
use super::profile::{AnyProfile, Profile};
use super::trial::{Question, check_properties};
use crate::scenarios::eras::{self, Override};
use crate::scenarios::file::Phases;
use crate::scenarios::given::Given;
use crate::scenarios::problem::{Problem, list};
use crate::scenarios::validate::ValidScenario;
use kafka::era::Release;
use std::fmt;
use std::path::Path;

/// A replay line: the `trial replay` command line with everything that is needed to generate a test run again.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Line {
    /// The Kafka release.
    pub era: Release,
    /// The fault profile, which selects the kinds of fault that the generated scenario may contain.
    ///
    /// Some profiles have no variant in the enum [`Profile`], so this field holds the profile that they extend. For
    /// example, `log` is stored as `everything`. [`Line::any_profile`] returns the actual profile.
    pub profile: Profile,
    /// The seed from which the random scenario is generated.
    pub seed: u64,
    /// The user's overrides of Kafka behaviours that differ between releases (`rule=NAME=VALUE`).
    ///
    /// The list also holds the name of the fault profile, if the enum [`Profile`] lacks that profile. That entry
    /// overrides nothing. See [`Question::rules`].
    pub rules: Vec<Override>,
    /// The correctness properties (such as `acked-durable`) whose violation fails the test run. Empty means all of
    /// them.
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

/// The keys that the `KEY=VALUE` arguments of `trial replay` may have.
const KEYS: [&str; 10] =
    ["era", "profile", "seed", "rule", "property", "cluster", "set", "version", "plan", "fails"];

impl Line {
    /// Returns the fault profile from which the scenario is generated. Unlike the field `profile`, the result can also
    /// be the profile `log`.
    pub fn any_profile(&self) -> AnyProfile {
        AnyProfile::stored_in(self.profile, &self.rules)
    }
}

impl fmt::Display for Line {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Line { era, profile: _, seed, rules, properties, cluster, set, version, plan } = self;
        let profile = self.any_profile();
        write!(f, "trial replay era={era} profile={profile} seed={seed}")?;
        for (rule, value) in overrides_in(rules) {
            write!(f, " rule={rule}={value}")?;
        }
        for property in properties {
            write!(f, " property={property}")?;
        }
        f.write_str(&given(cluster.as_deref(), set))?;
        write!(f, " version={version} plan={plan:016x}")
    }
}

/// Formats the `cluster=` and `set=` arguments of a `trial replay` command line, each preceded by a space.
pub(super) fn given(cluster: Option<&str>, set: &[Given]) -> String {
    let cluster = cluster.map(|file| format!(" cluster={}", escape_word(file)));
    let set = set.iter().map(|(name, value)| format!(" set={name}={}", escape_word(value)));
    cluster.into_iter().chain(set).collect()
}

/// Escapes spaces and `%`, so that the text is a single argument in a `trial replay` command line.
fn escape_word(text: &str) -> String {
    text.replace('%', "%25").replace(' ', "%20")
}

fn unescape_word(word: &str) -> String {
    word.replace("%20", " ").replace("%25", "%")
}

/// The parsed `KEY=VALUE` arguments of a `trial replay` command line. The version and the scenario hash are optional.
#[derive(Clone, Debug)]
pub struct Asked {
    /// The options of `trial explore` with which the test run was generated, such as the Kafka release and the fault
    /// profile.
    pub question: Question,
    /// The seed from which the random scenario is generated.
    pub seed: u64,
    /// The version of Trial that generated the scenario.
    pub version: Option<String>,
    /// The scenario hash (`plan=`), if the `trial replay` command line has one. The regenerated scenario must have this
    /// hash.
    pub plan: Option<u64>,
}

/// Returns whether the arguments of `trial replay` are `KEY=VALUE` pairs rather than a file name.
pub fn is_line(words: &[String]) -> bool {
    match words {
        [word] => !is_file(word),
        words => words.len() > 1,
    }
}

/// Returns whether an argument is a file name. It is one if such a file exists, if it ends in `.json`, or if it has no
/// `=`.
fn is_file(word: &str) -> bool {
    !word.contains('=') || word.ends_with(".json") || Path::new(word).is_file()
}

/// Parses a `trial replay era=… seed=…` command line. A leading `trial replay` and a trailing `#` comment are ignored.
/// The whole line may be one quoted argument.
///
/// # Errors
/// If a word is invalid. The error names the first such word and what was expected.
pub fn read(words: &[String]) -> Result<Asked, Problem> {
    let (mut era, mut profile, mut seed, mut version, mut plan) = (None, None, None, None, None);
    let (mut rules, mut properties): (Vec<Override>, Vec<String>) = (Vec::new(), Vec::new());
    let (mut cluster, mut set): (Option<String>, Vec<Given>) = (None, Vec::new());
    if words.len() > 1 && words.iter().all(|word| is_file(word)) {
        let all: Vec<&str> = words.iter().map(String::as_str).collect();
        return Err(Problem::new(format!(
            "expected one file or a `trial replay era=…` line, but got {count} arguments: {arguments}",
            count = words.len(),
            arguments = list(&all)
        ))
        .help("expected one file, or a line such as: era=2.8.0 profile=elections seed=4711"));
    }
    let words = words.iter().flat_map(|word| word.split_whitespace());
    let words = words.take_while(|word| !word.starts_with('#'));
    for word in words.filter(|word| !matches!(*word, "trial" | "replay" | "shrink" | "why")) {
        let Some((key, value)) = word.split_once('=') else {
            return Err(Problem::new(format!("`{word}` does not belong in a `trial replay era=…` line"))
                .help(format!("expected KEY=VALUE, where KEY is one of {keys}", keys = list(&KEYS))));
        };
        let is_twice = match key {
            "era" => era.replace(eras::read(value)?).is_some(),
            "profile" => profile.replace(AnyProfile::read(value)?).is_some(),
            "seed" => seed.replace(read_seed(value)?).is_some(),
            "version" => version.replace(value.to_owned()).is_some(),
            "plan" => plan.replace(read_hash(value)?).is_some(),
            "rule" => {
                let Some((rule, value)) = value.split_once('=') else {
                    return Err(Problem::new(format!("`{word}` has no value; expected rule=NAME=VALUE")));
                };
                rules.push((kafka::rules::original_name(rule).to_owned(), value.to_owned()));
                false
            }
            "cluster" => cluster.replace(unescape_word(value)).is_some(),
            "set" => {
                let Some((name, value)) = value.split_once('=') else {
                    return Err(Problem::new(format!("`{word}` has no value; expected set=SETTING=VALUE")));
                };
                set.push((name.to_owned(), unescape_word(value)));
                false
            }
            "fails" => check_properties(&[value.to_owned()]).map(|()| false)?,
            "property" => {
                properties.push(value.to_owned());
                false
            }
            _ => {
                return Err(Problem::new(format!("unknown key `{key}` in the `trial replay` line"))
                    .near_or_list(key, KEYS));
            }
        };
        if is_twice {
            return Err(Problem::new(format!("`{key}` appears twice in the `trial replay` line")));
        }
    }
    let missing = |key: &str| {
        Problem::new(format!("`{key}` is missing from the `trial replay` line"))
            .help("for example: trial replay era=2.8.0 profile=elections seed=4711")
    };
    let mut era = era.ok_or_else(|| missing("era"))?;
    eras::override_rules(&mut era, &rules).map_err(|(_, problem)| problem)?;
    check_properties(&properties)?;
    let profile = profile.ok_or_else(|| missing("profile"))?;
    let cluster = cluster.map(|file| Own::read_for(&file, &era, profile)).transpose()?;
    let (profile, rules) = profile.store_with(&rules);
    let question =
        Question { era, rules, profile, properties, ground: BaseCluster::default(), phases: Phases::Drawn };
    let question = question.on(BaseCluster { cluster, set })?;
    Ok(Asked { question, seed: seed.ok_or_else(|| missing("seed"))?, version, plan })
}

impl Asked {
    /// Returns the `trial explore` options that generated the run of this `trial replay` command line.
    ///
    /// Older versions of Trial started periodic timers at fixed times instead of random times. The line does not say
    /// which kind its run used. Fixed times are selected if they reproduce the scenario hash in the line's `plan=`
    /// argument.
    pub fn question_of_its_time(&self) -> Question {
        Question { phases: self.plan_of_its_time().0.scenario.phases, ..self.question.clone() }
    }

    /// Generates the scenario that a `trial replay` command line describes, ready to run.
    ///
    /// The command line may come from an older version of Trial. If it has a scenario hash (`plan=`), each version of
    /// the scenario generator is tried until one reproduces that hash. If there is no hash or no match, the newest
    /// version is used.
    pub fn plan_of_its_time(&self) -> (Drawn, ValidScenario) {
        let named = self.plan.and_then(|wanted| {
            let phases = |generation| [Phases::Drawn, Phases::Fixed].map(|phases| (generation, phases));
            let mut plans = Generation::ALL.into_iter().flat_map(phases).map(|(generation, phases)| {
                Question { phases, ..self.question.clone() }.plan_as(generation, self.seed)
            });
            plans.find(|(drawn, _)| plan::hash(&drawn.scenario) == wanted)
        });
        named.unwrap_or_else(|| self.question.plan(self.seed))
    }

    /// Checks that the hash of the generated scenario matches the `plan=` hash in the `trial replay` line.
    ///
    /// # Errors
    /// If the hashes differ.
    pub fn check_plan(&self, drawn: u64) -> Result<(), Problem> {
        match self.plan {
            Some(wanted) if wanted != drawn => {
                let own = env!("CARGO_PKG_VERSION");
                let problem = Problem::new(format!(
                    "the generated scenario does not match: the `trial replay` line has hash \
                         {wanted:016x}, but seed {seed} generates a scenario with hash {drawn:016x}",
                    seed = self.seed
                ));
                Err(match &self.version {
                    Some(version) if version != own => problem.help(format!(
                        "the `trial replay` line was printed by Trial {version}, but this is Trial \
                             {own}; different versions of Trial may generate different scenarios"
                    )),
                    _ => problem.help("check that you copied the whole `trial replay` line, and that this build of \
                         Trial printed it"),
                }
                .help("you can still replay the scenario file that `trial explore` wrote: trial replay found/FILE"))
            }
            _ => Ok(()),
        }
    }
}

/// Returns the correctness property that the original test run violated, as given by the `fails=` argument of a `trial
/// replay` command line.
pub(crate) fn recorded_failure(words: &[String]) -> Option<&str> {
    let words = words.iter().flat_map(|word| word.split_whitespace());
    words.take_while(|word| !word.starts_with('#')).find_map(|word| word.strip_prefix("fails="))
}

/// Parses the name of a fault profile that the enum [`Profile`] lists. Use [`AnyProfile::read`] to accept other
/// profiles too, such as `log`.
///
/// # Errors
/// If [`Profile`] has no profile with this name.
pub fn read_profile(text: &str) -> Result<Profile, Problem> {
    match AnyProfile::read(text)? {
        AnyProfile::Basic(profile) => Ok(profile),
        name => Err(Problem::new(format!("`read_profile` does not support the fault profile `{name}`"))
            .help("use `AnyProfile::read`")),
    }
}

/// Parses a seed.
///
/// # Errors
/// If the text is not an unsigned 64-bit integer.
pub fn read_seed(text: &str) -> Result<u64, Problem> {
    text.parse().map_err(|_| {
        Problem::new(format!("`{text}` is not a seed"))
            .help(format!("expected a whole number from 0 to {max_seed}", max_seed = u64::MAX))
    })
}

fn read_hash(text: &str) -> Result<u64, Problem> {
    let is_hash = text.len() == 16 && text.bytes().all(|byte| byte.is_ascii_hexdigit());
    is_hash.then(|| u64::from_str_radix(text, 16).ok()).flatten().ok_or_else(|| {
        Problem::new(format!("`{text}` is not a valid scenario hash for `plan=`"))
            .help("expected 16 hexadecimal digits")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words(text: &str) -> Vec<String> {
        text.split_whitespace().map(str::to_owned).collect()
    }

    #[test]
    fn a_replay_line_round_trips() {
        let line = Line {
            era: kafka::era::Era::parse("2.8.0").unwrap().release,
            profile: Profile::Elections,
            seed: u64::MAX,
            rules: vec![("truncation".to_owned(), "to-epoch-end".to_owned())],
            properties: vec!["acked-durable".to_owned(), "never-ends".to_owned()],
            cluster: None,
            set: vec![("min.insync.replicas".to_owned(), "2".to_owned())],
            version: "0.1.0".to_owned(),
            plan: 0x0123_4567_89ab_cdef,
        };
        let text = line.to_string();
        assert_eq!(
            text,
            "trial replay era=2.8.0 profile=elections seed=18446744073709551615 rule=truncation=to-epoch-end \
             property=acked-durable property=never-ends set=min.insync.replicas=2 version=0.1.0 plan=0123456789abcdef"
        );
        let asked = read(&words(&text)).unwrap();
        let Asked { question, seed, version, plan } = asked;
        let again = Line {
            era: question.era.release,
            profile: question.profile,
            seed,
            rules: question.rules,
            properties: question.properties,
            cluster: None,
            set: question.ground.set,
            version: version.unwrap(),
            plan: plan.unwrap(),
        };
        assert_eq!(again, line);
        let copied = read(&[format!("{line}  # acked-durable: KIP-101 (truncation)")]).unwrap();
        assert_eq!(copied.seed, seed);
    }

    #[test]
    fn a_path_containing_an_equals_sign_is_not_a_replay_line() {
        let directory = tempfile::tempdir().unwrap();
        let there = directory.path().join("seed=3");
        std::fs::write(&there, "{}").unwrap();
        let is_line = |word: &str| super::is_line(&[word.to_owned()]);
        assert!(!is_line(&there.display().to_string()) && !is_line("run=3/x.json") && !is_line("x"));
        assert!(is_line("seed=3") && is_line("trial replay era=2.8.0 profile=elections seed=1"));
    }

    #[test]
    fn invalid_replay_lines_are_reported() {
        for (text, expected) in [
            ("era=2.8.0 profile=elections", "`seed` is missing"),
            ("era=7.7 profile=elections seed=1", "7.7"),
            ("era=2.8.9 profile=elections seed=1", "the releases of 2.8 are 2.8.0, 2.8.1"),
            ("era=2.8.0 profile=election seed=1", "did you mean `elections`?"),
            ("era=2.8.0 profile=elections seed=-1", "`-1` is not a seed"),
            ("era=2.8.0 profile=elections seed=99999999999999999999", "is not a seed"),
            ("era=2.8.0 profile=elections sed=1", "did you mean `seed`?"),
            ("era=2.8.0 profile=elections seed=1 seed=1", "`seed` appears twice"),
            ("era=2.8.0 profile=elections seed=1 plan=12", "`12` is not a valid scenario hash"),
            ("era=2.8.0 profile=elections seed=1 rule=truncation", "expected rule=NAME=VALUE"),
            ("era=2.8.0 profile=elections seed=1 rule=truncatoin=x", "there is no rule `truncatoin`"),
            (
                "era=2.8.0 profile=elections seed=1 rule=truncation=to-epoch-end rule=truncation=on-fetch",
                "rule `truncation` is set twice: `to-epoch-end` and `on-fetch`",
            ),
            ("era=2.8.0 profile=elections seed=1 property=acked-durabel", "did you mean `acked-durable`?"),
            ("era=2.8.0 profile=elections seed=1 set=acks", "expected set=SETTING=VALUE"),
            ("era=2.8.0 profile=elections seed=1 set=min.insync.replica=2", "did you mean"),
            ("era=2.8.0 profile=elections seed=1 cluster=no/such.json", "no/such.json"),
            ("era=2.8.0 profile=elections seed=1 and more", "`and` does not belong"),
            ("a.json b.json", "expected one file, or a line"),
            ("run=3/a.json b.json", "expected one file, or a line"),
        ] {
            let said = read(&words(text)).unwrap_err().to_string();
            assert!(said.contains(expected), "{text}: {said}");
        }
        let asked =
            read(&words("era=2.8.0 profile=elections seed=1 version=0.0.9 plan=0000000000000001")).unwrap();
        assert!(asked.check_plan(1).is_ok());
        let said = asked.check_plan(2).unwrap_err().to_string();
        assert!(said.contains("0000000000000001") && said.contains("printed by Trial 0.0.9"), "{said}");
    }
}
