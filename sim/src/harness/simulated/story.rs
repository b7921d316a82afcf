//! The results of a session for a reader: its story as text, and its HTML page.

use super::failure::SessionFailure;
use super::journal::Journal;
use super::snapshot::Snapshot;
use crate::commands::view;
use crate::commands::view::model::ViewModel;
use crate::harness::backend::{Input, ServiceEvent};
use crate::harness::checks::SessionVerdict;
use crate::harness::explain::{Diagram, Explanation, PrintedLine};
use crate::harness::processes::PRINTS;
use crate::harness::run_history::ClusterHistory;
use crate::output::run_report;
use serde_json::{Value, json};
use simulator::base::layout::harmless_page;
use simulator::language::syntax::problem::Problem;
use simulator::simulation::World;
use simulator::story::Zoom;

/// Returns the story of a session, followed by its verdict.
pub(crate) fn story(snapshot: &Snapshot, color: bool) -> String {
    let story = run_report::story_until(&snapshot.ready, &snapshot.result, Zoom::Story, color);
    let verdict: String =
        SessionVerdict::of(&snapshot.history()).summary.into_iter().map(|line| line + "\n").collect();
    format!("{story}\n{}", harmless_page(&verdict, false))
}

/// Returns what `trial view` shows of a session that was replayed with [`World::keep_moments`].
pub(crate) fn view_model(snapshot: &Snapshot) -> ViewModel<'_> {
    let mut model = ViewModel::from_run(&snapshot.ready, &snapshot.result);
    let verdict = SessionVerdict::of(&snapshot.history());
    if let Some(end) = &mut model.end {
        end.verdict = verdict.summary.join("\n");
        end.in_full = verdict.summary.join("; ");
        end.is_broken = !verdict.is_ok;
    }
    model
}

/// Returns the headline, the first record and the explanation of a failure of the user's program.
fn explained(journal: &Journal, snapshot: &Snapshot) -> Option<(String, Option<Box<str>>, Explanation)> {
    let history = ClusterHistory { recording: Some(Box::new(journal.clone())), ..snapshot.history() };
    if let Some(failure) =
        SessionVerdict::of(&history).service.and_then(|service| service.failures.into_iter().next())
    {
        let explanation = Explanation::of_service(&failure, &history)?;
        return Some((failure.message, failure.finding.map(|finding| finding.id), explanation));
    }
    let SessionFailure::Application(failure, _) = SessionFailure::of(&snapshot.result, None).ok()? else {
        return None;
    };
    let explanation = Explanation::of_reported(&failure, &history)?;
    Some((format!("`{}` {}", failure.id, failure.defect), Some(failure.id), explanation))
}

/// Returns the trace of a session, which opens at the failure of the user's program if there is one. `model` is the
/// [`view_model`] of `snapshot`, which is the end of `journal`.
pub(crate) fn trace(journal: &Journal, snapshot: &Snapshot, model: &ViewModel<'_>) -> Value {
    let mut trace = view::trace::trace(model);
    let Some((headline, record, explanation)) = explained(journal, snapshot) else { return trace };
    let mut printed = Vec::new();
    for (at, input) in &journal.inputs {
        if let Input::Service(ServiceEvent::Remark { instance, text }) = input
            && let Some(text) = text.strip_prefix(PRINTS)
        {
            printed.push(PrintedLine { at: *at, instance: *instance, text });
        }
    }
    let diagram =
        Diagram { headline: &headline, record: record.as_deref(), explanation: &explanation, printed };
    if let Some(moment) = diagram.moment() {
        let event_at = |time| model.moments.events.partition_point(|(at, _)| *at <= time).saturating_sub(1);
        trace["failure"] = diagram.json(&event_at);
        trace["picture"]["point"] =
            json!({ "view": "failure", "partition": null, "time_us": moment.0, "remarks": 0 });
    }
    trace
}

/// Replays a session, and returns its HTML page. `remark` is shown before the scenario's description and the verdict.
///
/// # Errors
/// If the scenario is invalid, or its cluster does not start.
pub(crate) fn page(journal: &Journal, remark: Option<&str>) -> Result<String, Problem> {
    let snapshot = journal.replay(&World::keep_moments)?;
    let mut model = view_model(&snapshot);
    if let Some((remark, end)) = remark.zip(model.end.as_mut()) {
        model.head.about.insert(0, remark.to_owned());
        end.verdict = format!("{remark}\n{}", end.verdict);
    }
    Ok(view::page::page(&trace(journal, &snapshot, &model)))
}
