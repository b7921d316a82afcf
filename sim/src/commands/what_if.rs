//! Runs the variations that a scenario file lists under its `what_if` key. Prints one table that shows the violated
//! correctness properties and the lost records of each variation.
//!
//! A variation runs the scenario with a different Kafka release, different settings or different release-dependent
//! behaviour. Its run continues even if one of the scenario's expectations fails, as does every run with overridden
//! settings (see [`simulator::language::check::given`]).

use super::variants::Variants;
use simulator::base::layout::table;
use simulator::history::accounts::anomalies;
use simulator::language::check::validate::ValidScenario;
use simulator::language::grammar::file::{NOTHING_BROKEN, Verdict};
use simulator::runner::validation::changed;
use simulator::runner::{RunResult, run_regardless};
use simulator::simulation::figures::Unfinished;

/// The outcome of one run: the violated correctness properties, the lost and the undelivered records, and the anomalies
/// that clients could observe.
struct Outcome {
    verdict: Verdict,
    damage: [u64; 4],
    noticed: String,
}

/// The headings of the table columns that count undelivered records. Each column is shown only if its count is not zero
/// in some run.
const DAMAGE: [&str; 4] = ["failed", "unanswered", "never sent", "in flight (acks=0)"];

impl Outcome {
    fn of(result: &RunResult) -> Outcome {
        let kinds =
            anomalies::all(result.world.checks.accounts()).into_iter().map(|anomaly| anomaly.kind.name());
        let Unfinished { unanswered, never_sent, under_way, .. } = result.experience().stuck;
        Outcome {
            verdict: result.verdict.clone(),
            damage: [result.figures.failed(), unanswered, never_sent, under_way],
            noticed: kinds.collect::<Vec<_>>().join(", "),
        }
    }
}

/// Formats a table with the result of each variation that the scenario's `what_if` key lists, such as a changed
/// setting. The first row is the unchanged scenario. Returns an empty string if there are no variations.
pub fn text(ready: &ValidScenario, seed: u64, as_it_is: &RunResult, threads: Option<usize>) -> String {
    let changes = &ready.scenario().what_if;
    if changes.is_empty() {
        return String::new();
    }
    let mut rows = vec![("unchanged".to_owned(), as_it_is.era.to_string(), Some(Outcome::of(as_it_is)))];
    rows.extend(Variants::new(changes, threads).map(|change| {
        let ready = changed(&ready.parsed, change).expect("validation has checked every variation");
        let era = ready.asked.as_ref().expect("a `what_if` variation is always validated for one release");
        (change.say.clone(), era.to_string(), run_regardless(&ready, era, seed).as_ref().map(Outcome::of))
    }));
    let all = || rows.iter().filter_map(|(.., came)| came.as_ref());
    let mut properties: Vec<&str> = Vec::new();
    for property in all().flat_map(|came| &came.verdict.violates) {
        if !properties.contains(&property.as_str()) {
            properties.push(property);
        }
    }
    let loses = all().any(|came| !came.verdict.loses.is_empty());
    let damage: Vec<usize> =
        (0..DAMAGE.len()).filter(|column| all().any(|came| came.damage[*column] > 0)).collect();
    // The table's "clients notice" column lists the anomalies that clients could observe in each run. Omit the column
    // if all runs have the same anomalies.
    let notices = all().any(|came| came.noticed != rows[0].2.as_ref().map_or("", |came| &came.noticed));
    let heads = ["what if", "release"].into_iter().chain(properties.iter().copied());
    let heads = heads.chain(loses.then_some("loses")).chain(damage.iter().map(|column| DAMAGE[*column]));
    let heads = heads.chain(notices.then_some("clients notice"));
    let mut cells = vec![heads.map(str::to_owned).collect::<Vec<_>>()];
    let says_nothing = cells[0].len() == 2;
    cells[0].extend(says_nothing.then(|| "verdict".to_owned()));
    for (say, era, came) in &rows {
        let mut row = vec![say.clone(), era.clone()];
        match came {
            None => row.push("run aborted".to_owned()),
            Some(Outcome { verdict, damage: own, noticed }) => {
                let violates = |property: &&str| verdict.violates.iter().any(|known| known == property);
                let cell = |property| if violates(property) { "VIOLATES" } else { "holds" };
                row.extend(properties.iter().map(|property| cell(property).to_owned()));
                row.extend(loses.then(|| verdict.loses.join(" ")));
                row.extend(damage.iter().map(|column| own[*column].to_string()));
                row.extend(
                    notices.then(|| if noticed.is_empty() { "nothing".to_owned() } else { noticed.clone() }),
                );
            }
        }
        row.extend((says_nothing && came.is_some()).then(|| NOTHING_BROKEN.to_owned()));
        row.resize(cells[0].len(), String::new());
        cells.push(row);
    }
    table(&cells, &[0])
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::input::parse::parse;
    use serde_json::json;
    use simulator::language::syntax::source::Source;
    use simulator::runner::validation::validate;

    fn table_with_largest_message(bytes: u32) -> String {
        let file = json!({
            "title": "t",
            "cluster": { "brokers": 3, "topics": { "orders": { "assignment": [[0, 1, 2]] } } },
            "steps": [{ "produce": { "to": "orders-0", "values": ["m1", "m2"], "every": "1s" } }, { "run_for": "5s" }],
            "what_if": [{ "say": "another limit", "set": { "max.message.bytes": bytes } }],
            "verdicts": { "3.9": "holds" },
        });
        let ready = validate(parse(Source::of("x.json", &file.to_string())).unwrap(), None, &[]).unwrap();
        text(&ready, 0, &run_regardless(&ready, &ready.eras[0], 0).unwrap(), None)
    }

    #[test]
    fn a_change_with_which_every_record_fails_is_no_blank_row() {
        let text = table_with_largest_message(5);
        let rows: Vec<Vec<&str>> = text.lines().map(|line| line.split_whitespace().collect()).collect();
        assert_eq!(rows[0].last(), Some(&"failed"), "{text}");
        assert_eq!((rows[1].last(), rows[2].last()), (Some(&"0"), Some(&"2")), "{text}");
        let text = table_with_largest_message(5000);
        assert!(text.lines().skip(1).all(|line| line.ends_with("no promise was broken")), "{text}");
    }
}
