//! Reads a replay line, and generates the plan that it stands for.

use simulator::language::check::eras::{self, Override};
use simulator::language::check::given::{self, Given};
use simulator::language::check::validate::ValidScenario;
use simulator::language::syntax::problem::{Problem, list};
use simulator::trials::base_cluster::BaseCluster;
use simulator::trials::plan::{self, GeneratedPlan};
use simulator::trials::profile::Profile;
use simulator::trials::trial::{Question, check_properties};
use std::path::Path;

/// The keys that the `KEY=VALUE` arguments of `trial replay` may have.
const KEYS: [&str; 10] =
    ["era", "profile", "seed", "rule", "property", "cluster", "set", "version", "plan", "fails"];

fn unescape_word(word: &str) -> String {
    word.replace("%20", " ").replace("%25", "%")
}

/// The parsed `KEY=VALUE` arguments of a replay line. The version and the scenario hash are optional.
#[derive(Clone, Debug)]
pub struct Asked {
    /// The options of `trial explore` with which the trial was generated, such as the Kafka release and the profile.
    pub question: Question,
    /// The seed from which the random scenario is generated.
    pub seed: u64,
    /// The version of Trial that generated the scenario.
    pub version: Option<String>,
    /// The scenario hash (`plan=`), if the replay line has one. The regenerated scenario must have this hash.
    pub plan: Option<u64>,
}

/// Reads an argument that is a file name or a part of a replay line, and hides the secrets of its `set=` words.
///
/// # Errors
/// Never. The type is that of a parser of arguments.
pub fn argument(text: &str) -> Result<String, std::convert::Infallible> {
    let without_secret = |word: &str| match word.strip_prefix("set=").and_then(|rest| rest.split_once('=')) {
        Some((name, value)) => format!("set={name}={}", given::of(name, value).1),
        None => word.to_owned(),
    };
    Ok(Vec::from_iter(text.split(' ').map(without_secret)).join(" "))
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
    for word in words.filter(|word| !matches!(*word, "trial" | "trial-kafka" | "replay" | "shrink" | "why")) {
        let Some((key, value)) = word.split_once('=') else {
            return Err(Problem::new(format!("`{word}` does not belong in a `trial replay era=…` line"))
                .help(format!("expected KEY=VALUE, where KEY is one of {keys}", keys = list(&KEYS))));
        };
        let is_twice = match key {
            "era" => era.replace(eras::read(value)?).is_some(),
            "profile" => profile.replace(Profile::read(value)?).is_some(),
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
                set.push(given::of(name, &unescape_word(value)));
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
    let cluster = cluster.map(|file| super::cluster_file::read_own(&file, &era, profile)).transpose()?;
    let question = Question { rules, properties, ..Question::new(era, profile) };
    let question = question.on(BaseCluster { cluster, set })?;
    Ok(Asked { question, seed: seed.ok_or_else(|| missing("seed"))?, version, plan })
}

impl Asked {
    /// Returns the parameters that generate the line's plan. A line does not say whether it comes from the bug
    /// catalogue, so its parameters are returned if they give the hash in `plan=`.
    pub fn matching_question(&self) -> Question {
        let simplified = self.question.clone().simplified();
        let gives = |wanted| plan::hash(&plan::generate(&simplified, self.seed).0.scenario) == wanted;
        if self.plan.is_some_and(gives) { simplified } else { self.question.clone() }
    }

    /// Generates and validates the line's plan. [`Asked::check_plan`] tells whether it has the hash in `plan=`.
    pub fn generate(&self) -> (GeneratedPlan, ValidScenario) {
        self.matching_question().plan(self.seed)
    }

    /// Checks that the hash of the generated scenario matches the `plan=` hash in the `trial replay` line.
    ///
    /// # Errors
    /// If the hashes differ.
    pub fn check_plan(&self, generated: u64) -> Result<(), Problem> {
        match self.plan {
            Some(wanted) if wanted != generated => {
                let own = env!("CARGO_PKG_VERSION");
                let problem = Problem::new(format!(
                    "the generated scenario does not match: the `trial replay` line has hash \
                         {wanted:016x}, but seed {seed} generates a scenario with hash {generated:016x}",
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

/// Returns the property that the original trial violated, as given by the `fails=` argument of a replay line.
pub fn recorded_failure(words: &[String]) -> Option<&str> {
    let words = words.iter().flat_map(|word| word.split_whitespace());
    words.take_while(|word| !word.starts_with('#')).find_map(|word| word.strip_prefix("fails="))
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
    use simulator::trials::line::Line;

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
            set: question.base.set,
            version: version.unwrap(),
            plan: plan.unwrap(),
        };
        assert_eq!(again, line);
        let copied = read(&[format!("{line}  # acked-durable: KIP-101 (truncation)")]).unwrap();
        assert_eq!(copied.seed, seed);
    }

    #[test]
    fn a_line_of_a_search_or_of_the_catalogue_generates_its_plan() {
        let question = Question::read("2.8", &[], "everything", &[]).unwrap();
        for question in [question.clone(), question.simplified()] {
            for seed in 1..=16 {
                let (generated, _) = question.plan(seed);
                let asked = read(&[question.line(seed, &generated).to_string()]).unwrap();
                assert_eq!(asked.generate().0.scenario, generated.scenario, "{seed}");
            }
        }
    }

    #[test]
    fn a_path_containing_an_equals_sign_is_not_a_replay_line() {
        let directory = tempfile::tempdir().unwrap();
        let there = directory.path().join("seed=3");
        std::fs::write(&there, "{}").unwrap();
        let is_line = |word: &str| crate::commands::search::line_reading::is_line(&[word.to_owned()]);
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
