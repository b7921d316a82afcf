//! The request `compare`: the costs of the same faults with the former values of the switches, and with their present
//! ones.

use super::costs::Costs;
use super::picture::missed_in_words;
use super::session::{Prepared, Session};
use super::subject::Subject;
use super::switches::switches;
use kafka::time::Micros;
use serde_json::{Value, json};
use simulator::language::syntax::problem::Problem;
use simulator::language::syntax::source::Path;
use simulator::runner::played::Played;

/// While a wait has not ended, both runs are made longer by the next of these times. They cover the default session of
/// a consumer, and then its poll interval.
const EXTENSIONS: [Micros; 2] = [Micros::from_millis(60_000), Micros::from_millis(330_000)];

/// Returns both `sides`, and a sentence for each step that the comparison leaves out or that a run has missed.
pub(super) fn compare(now: &Session, before: &Subject) -> Result<Value, Problem> {
    let sessions = [Session { subject: before.clone(), ..now.clone() }, now.clone()];
    let mut sides = record(&sessions, Micros::ZERO, &[])?;
    let mut remarks = Vec::new();
    let mut left_out = Vec::new();
    for (prepared, played) in &sides {
        let era = &prepared.ready.eras[0];
        for (path, sentence) in missed_in_words(prepared, played, &format!("the run in Kafka {era}")) {
            let is_at = |index: &usize| Path::default().key("steps").index(*index) == path;
            let step = (0..prepared.ready.scenario().steps.len()).find(is_at);
            let step = step.filter(|_| played.impossible.contains_key(&path.to_string()));
            left_out.extend(step);
            remarks.push(if step.is_some() {
                format!("{sentence} Both runs leave it out.")
            } else {
                sentence
            });
        }
    }
    remarks.dedup();
    if !left_out.is_empty() {
        sides = record(&sessions, Micros::ZERO, &left_out)?;
    }
    for extension in EXTENSIONS {
        if sides.iter().all(|(_, played)| Costs::of(&played.result).waits.iter().all(|wait| !wait.is_open)) {
            break;
        }
        // A busy cluster can reach a limit in that time. The page then says that a wait has not ended.
        let Ok(longer) = record(&sessions, extension, &left_out) else { break };
        sides = longer;
    }
    let describe = |(prepared, played): &(Prepared, Played)| {
        json!({
            "era": prepared.ready.eras[0].to_string(),
            "switches": switches(prepared),
            "begins_us": prepared.begins(played).0,
            "ends_us": played.result.ended.0,
            "costs": Costs::of(&played.result).json(),
        })
    };
    Ok(json!({ "sides": Value::from_iter(sides.iter().map(describe)), "remarks": remarks }))
}

fn record(
    sessions: &[Session],
    extension: Micros,
    without: &[usize],
) -> Result<Vec<(Prepared, Played)>, Problem> {
    let side = |session: &Session| {
        let prepared = session.extended(extension).prepare()?;
        let played = prepared.record_without(without)?;
        Ok((prepared, played))
    };
    sessions.iter().map(side).collect()
}
