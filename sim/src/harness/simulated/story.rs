//! The results of a session for a reader: its story as text, and its HTML page.

use super::journal::Journal;
use super::snapshot::Snapshot;
use crate::harness::checks::Verdict;
use crate::tools::view::{self, ViewModel};
use simulator::observers::trace::Zoom;
use simulator::observers::trace::layout::harmless_page;
use simulator::scenarios::problem::Problem;
use simulator::scenarios::report;
use simulator::simulation::World;

/// Returns the story of a session, followed by its verdict.
pub(crate) fn story(snapshot: &Snapshot, color: bool) -> String {
    let story = report::story_until(&snapshot.ready, &snapshot.result, Zoom::Story, color);
    let verdict: String =
        Verdict::of(&snapshot.history()).summary.into_iter().map(|line| line + "\n").collect();
    format!("{story}\n{}", harmless_page(&verdict, false))
}

/// Returns what `trial view` shows of a session that was replayed with [`World::keep_moments`].
pub(crate) fn view_model(snapshot: &Snapshot) -> ViewModel<'_> {
    let mut model = ViewModel::from_run(&snapshot.ready, &snapshot.result);
    let verdict = Verdict::of(&snapshot.history());
    if let Some(end) = &mut model.end {
        end.verdict = verdict.summary.join("\n");
        end.in_full = verdict.summary.join("; ");
        end.is_broken = !verdict.is_ok;
    }
    model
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
    Ok(view::page::page(&view::trace::trace(&model)))
}
