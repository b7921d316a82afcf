//! Checks the flaws that real Kafka has confirmed against the recorded results, and generates their list.
//! `sim/vectors/confirmed/README.md` says how a flaw is added.

use crate::migration::file_formats::trial_in;
use crate::{json_files, pages};
use serde_json::Value;
use simulator::causes::known::Known;

const TEST: &str = "suite page";
const RELEASE: &str = "4.4.0";

#[derive(Copy, Clone, PartialEq)]
enum Kind {
    Defect,
    /// Kafka documents the behaviour, or intends it.
    Documented,
}

/// A line of `flaws.tsv`, with the last recorded result of its scenario.
struct Listed {
    name: String,
    scenario: String,
    kind: Kind,
    unusual_setting: Option<String>,
    found_by: String,
    public: String,
    effect: String,
    result: Value,
}

impl Listed {
    fn is_confirmed(&self) -> bool {
        self.result["confirmed"] == true && self.result["control"]["confirmed"] == true
    }
}

fn listed() -> Vec<Listed> {
    let results = pages::read("sim/vectors/confirmed/results.jsonl");
    let results = Vec::from_iter(results.lines().map(|line| serde_json::from_str::<Value>(line).unwrap()));
    let mut all = Vec::new();
    for line in pages::read("sim/vectors/confirmed/flaws.tsv").lines().skip(1) {
        let [name, scenario, kind, setting, found_by, public, effect] = Vec::from_iter(line.split('\t'))[..]
        else {
            panic!("expected seven columns: {line}")
        };
        let file = format!("scenarios/{scenario}.json");
        let result = results.iter().rfind(|result| result["scenario"] == file && result["era"] == RELEASE);
        all.push(Listed {
            name: name.to_owned(),
            scenario: scenario.to_owned(),
            kind: match kind {
                "defect" => Kind::Defect,
                "documented" => Kind::Documented,
                _ => panic!("expected `defect` or `documented`: {line}"),
            },
            unusual_setting: (setting != "-").then(|| setting.to_owned()),
            found_by: found_by.to_owned(),
            public: public.to_owned(),
            effect: effect.to_owned(),
            result: result.unwrap_or_else(|| panic!("{scenario} has no recorded run on {RELEASE}")).clone(),
        });
    }
    all
}

fn confirmed() -> Vec<Listed> {
    let mut all = listed();
    all.retain(Listed::is_confirmed);
    all
}

/// Runs `trial` with the scenarios of all listed flaws, and returns the JSON object of each.
fn objects_of(command: &[&str], flaws: &[Listed]) -> Vec<Value> {
    let files = flaws.iter().map(|flaw| flaw.scenario.as_str());
    let arguments =
        Vec::from_iter([command, &["--era", RELEASE, "--format", "json"]].concat().into_iter().chain(files));
    let (code, output, errors) = trial_in(tempfile::tempdir().unwrap().path(), &arguments);
    assert_eq!(code, 0, "{output}{errors}");
    let objects = Vec::from_iter(output.lines().map(|line| serde_json::from_str(line).unwrap()));
    assert_eq!(objects.len(), flaws.len(), "{output}");
    objects
}

/// The last step of a control expects that the condition which shows the flaw is false.
#[test]
fn trial_shows_each_flaw_in_its_scenario_and_not_in_its_control() {
    let flaws = listed();
    for flaw in &flaws {
        let known = Known::named(&flaw.name).unwrap_or_else(|| panic!("{} is no known flaw", flaw.name));
        assert!(known.details().scenarios.contains(&flaw.scenario.as_str()), "{}", flaw.name);
    }
    objects_of(&["run"], &flaws);
    objects_of(&["run", "--control"], &flaws);
}

#[test]
fn each_recorded_run_is_that_of_todays_scenario_and_control() {
    let flaws = listed();
    let mut outdated = Vec::new();
    for (flaw, today) in flaws.iter().zip(objects_of(&["confirm", "--check"], &flaws)) {
        assert!(today["control"].is_object(), "{} has no control", flaw.scenario);
        let inputs = |result: &Value| {
            let control = &result["control"];
            let settings = control["set"].as_array().cloned().unwrap_or_default();
            (result["fingerprint"].clone(), control["fingerprint"].clone(), settings)
        };
        if inputs(&today) != inputs(&flaw.result) {
            outdated.push(&flaw.scenario);
        }
    }
    assert!(outdated.is_empty(), "run `trial confirm` again, and record the result: {outdated:?}");
}

#[test]
fn each_scenario_with_a_control_is_listed() {
    let flaws = listed();
    for file in json_files::below(&pages::root().join("scenarios")) {
        let has_control = std::fs::read_to_string(&file).unwrap().contains("\n  \"control\":");
        let is_listed = flaws.iter().any(|flaw| file.ends_with(format!("{}.json", flaw.scenario)));
        assert_eq!(has_control, is_listed, "{}", file.display());
    }
}

#[test]
fn each_confirmed_defect_has_a_complete_report() {
    let mut wanted = vec!["README.md".to_owned(), "clients".to_owned()];
    for flaw in confirmed().iter().filter(|flaw| flaw.kind == Kind::Defect) {
        let page = pages::read(&format!("docs/flaws/{}.md", flaw.name));
        let headings = Vec::from_iter(page.lines().filter_map(|line| line.strip_prefix("## ")));
        let result = format!("Result on Kafka {RELEASE}");
        let expected = ["Steps", &result, "Cause", "Possible fix", "Public reports", "Reproduce it"];
        assert_eq!(headings, expected, "{}", flaw.name);
        assert!(page.contains(&format!("\ntrial confirm {} --era 4.4", flaw.scenario)), "{}", flaw.name);
        wanted.push(format!("{}.md", flaw.name));
    }
    for entry in std::fs::read_dir(pages::root().join("docs/flaws")).unwrap() {
        let name = entry.unwrap().file_name().into_string().unwrap();
        assert!(wanted.contains(&name), "docs/flaws/{name} is not about a confirmed defect");
    }
}

const INTRODUCTION: &str = "\
# Confirmed flaws

Each of these [known flaws](../reference/known-flaws.md) occurs on unmodified Kafka 4.4.0, and does not occur in its
[control](../topics/confirm.md#controls), the nearest run without its trigger. [The results](../../sim/vectors/confirmed/README.md) of
both runs are recorded. Whether a flaw is a defect is model-labelled, and no committer has reviewed that. We have reported none of them
to Apache Kafka. The search for public reports was made in January 2027, and covered GitHub, but not Kafka's JIRA or mailing lists.
The flaws that Trial's search did not find were added to its model afterwards, so they are no test of it.

[Bugs of client libraries](clients/README.md) have a list of their own.
";

#[test]
fn the_page_of_confirmed_flaws_and_the_readme_match_the_results() {
    let flaws = confirmed();
    let defects = Vec::from_iter(flaws.iter().filter(|flaw| flaw.kind == Kind::Defect));
    let (unusual, ordinary): (Vec<&Listed>, Vec<&Listed>) =
        defects.iter().partition(|flaw| flaw.unusual_setting.is_some());
    let mut page =
        format!("{INTRODUCTION}\n## Defects\n\nEach link is a report. The most serious come first.\n\n");
    page += "| flaw | effect | found by | public report |\n|---|---|---|---|\n";
    for Listed { name, effect, found_by, public, .. } in ordinary {
        page += &format!("| [{name}]({name}.md) | {effect} | {found_by} | {public} |\n");
    }
    page += "\n## Defects that need an unusual setting\n\n";
    page += "| flaw | effect | setting | found by | public report |\n|---|---|---|---|---|\n";
    for Listed { name, effect, found_by, public, unusual_setting, .. } in &unusual {
        let setting = unusual_setting.as_deref().unwrap_or_default();
        page += &format!("| [{name}]({name}.md) | {effect} | {setting} | {found_by} | {public} |\n");
    }
    page +=
        "\n## Documented or intended behaviour\n\n| flaw | effect | where it is described |\n|---|---|---|\n";
    for flaw in flaws.iter().filter(|flaw| flaw.kind == Kind::Documented) {
        let Listed { name, effect, public, .. } = flaw;
        let needs =
            flaw.unusual_setting.as_ref().map_or(String::new(), |setting| format!(" It needs {setting}."));
        page += &format!("| [{name}](../reference/known-flaws.md#{name}) | {effect}{needs} | {public} |\n");
    }
    pages::whole("docs/flaws/README.md", &page, TEST).unwrap_or_else(|why| panic!("{why}"));

    let names: String = flaws.iter().map(|flaw| format!("{}\t{RELEASE}\n", flaw.name)).collect();
    let table = "sim/simulator/src/causes/flaws/confirmed.tsv";
    pages::table(table, &names, TEST).unwrap_or_else(|why| panic!("{why}"));

    let claim = format!(
        "[{} defects of Kafka {RELEASE}](docs/flaws/README.md) against a control, and {} more that need an unusual setting",
        defects.len() - unusual.len(),
        unusual.len()
    );
    assert!(pages::read("README.md").contains(&claim), "README.md should say: {claim}");
}
