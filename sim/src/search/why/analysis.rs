//! The whole analysis that `trial why` makes, in the order of its report, and within a limit on processor time.
//!
//! Each [`Section`] stops at its share of the time, so that the search for the cause always gets most of it. An
//! analysis that stays within the limit has the same result on every machine.

use super::chances::{Chance, Sampling, chances};
use super::variations::{self, Ruled, Spared, WithoutField};
use simulator::scenarios::problem::Problem;
use simulator::search::causes::case::Case;
use simulator::search::causes::change::later;
use simulator::search::causes::deciding_event::deciding_event;
use simulator::search::causes::executor::Executor;
use simulator::search::causes::failing_run::FailingRun;
use simulator::search::causes::failure::Failure;
use simulator::search::causes::finding::{Finding, findings, with_all_changes};
use simulator::search::causes::limit::Limit;
use simulator::search::causes::rerun::Reruns;
use simulator::search::causes::slice::{Part, Slice, SliceEvent, of_entry};

/// A part of the analysis and of its report.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Section {
    /// The failures of the run, and the events that decided them. This needs no rerun.
    Failures,
    /// The events that led to the first failure. This needs a rerun without each step.
    Events,
    /// The cause of each failure.
    Causes,
    /// The reruns with each change of a later release.
    Variations,
    /// The probability of the first failure over time.
    Chances,
}

impl Section {
    /// All sections, in order.
    pub const ALL: [Section; 5] =
        [Section::Failures, Section::Events, Section::Causes, Section::Variations, Section::Chances];

    /// Returns the percentage of the time after which the reruns of the section stop.
    fn ends_at_percent(self) -> u64 {
        match self {
            Section::Failures | Section::Events => 20,
            Section::Causes => 88,
            Section::Variations => 94,
            Section::Chances => 100,
        }
    }
}

/// What the user has asked for.
pub struct Request<'a> {
    /// The only failure to explain. `None` stands for all failures of the run.
    pub failure: Option<Failure>,
    /// The number of points in the chart of probabilities. `None` chooses it by the length of the run.
    pub moments: Option<u64>,
    /// The number of reruns from each of these points. `None` chooses it by the length of the run.
    pub futures: Option<u32>,
    /// The limit for all sections but the chart.
    pub limit: Limit<'a>,
    /// The limit for the chart.
    pub chart_limit: Limit<'a>,
}

/// All results of the analysis of a failing run.
pub struct Why {
    /// The failing test case.
    pub case: Case,
    /// The most severe failure, or the one that the user has chosen. The slice, the variations and the probabilities
    /// are about this failure.
    pub failure: Failure,
    /// The other failures of the run.
    pub other_failures: Vec<Failure>,
    /// The event that decided each failure that is explained, if it has one.
    pub deciding_events: Vec<(Failure, SliceEvent)>,
    /// The events that led to the failure.
    pub slice: Slice,
    /// The causes of the failures. The first finding is about `failure`.
    pub findings: Vec<Finding>,
    /// The failures of the run with the changes of all findings together, if there are several.
    pub with_all_changes: Option<Vec<Failure>>,
    /// The results of the reruns with each behaviour change of a later Kafka release.
    pub rules: Vec<Ruled>,
    /// The results of the reruns without each step.
    pub steps: Vec<Spared>,
    /// The results of the reruns without the cluster's `machines` or `application`.
    pub fields: Vec<WithoutField>,
    /// Estimates of how likely the failure was at several points in time during the failing run.
    pub chances: Vec<Chance>,
    /// The sections that lack some reruns, because their time was used up.
    pub cut_short: Vec<Section>,
}

impl Why {
    /// Creates an analysis that has no results yet.
    pub fn empty(case: Case, failure: Failure) -> Why {
        Why {
            case,
            failure,
            other_failures: Vec::new(),
            deciding_events: Vec::new(),
            slice: Slice { told: Vec::new(), entries: Vec::new(), record: None, report: Vec::new() },
            findings: Vec::new(),
            with_all_changes: None,
            rules: Vec::new(),
            steps: Vec::new(),
            fields: Vec::new(),
            chances: Vec::new(),
            cut_short: Vec::new(),
        }
    }

    /// Returns the event that decided a failure.
    pub(super) fn deciding_event(&self, failure: &Failure) -> Option<&SliceEvent> {
        self.deciding_events.iter().find(|(own, _)| own == failure).map(|(_, event)| event)
    }
}

/// Analyses the failures of a test case. Calls `on_section` as soon as the results of a section are known.
///
/// # Errors
/// If the case is invalid, or does not have the requested failure, or has none.
pub fn analyse<C: Executor>(
    case: &Case,
    request: &Request<'_>,
    executor: &C,
    on_section: &mut dyn FnMut(Section, &Why),
) -> Result<Why, Problem> {
    let run = FailingRun::record(case)?;
    let result = run.result();
    let failure = Failure::chosen(result, request.failure.as_ref())?;
    let all = Failure::all(result);
    let explained = if request.failure.is_some() { vec![failure.clone()] } else { all.clone() };
    let budget = Case::budget(result.events);
    let mut why = Why::empty(case.clone(), failure.clone());
    for section in Section::ALL {
        let reruns = Reruns { budget, limit: request.limit }.until_percent(section.ends_at_percent());
        let is_complete = match section {
            Section::Failures => {
                why.other_failures = all.iter().filter(|other| **other != failure).cloned().collect();
                why.deciding_events = deciding_events(&run, &explained);
                true
            }
            Section::Events => {
                why.steps = variations::steps(case, &failure, reruns, executor);
                why.fields = variations::fields(case, &failure, reruns);
                why.slice = run.slice(&failure, &variations::sufficient(case, &failure, reruns, &why.steps));
                !reruns.limit.is_reached()
            }
            Section::Causes => {
                why.findings = findings(&run, &explained, reruns);
                why.with_all_changes = with_all_changes(&run, &why.findings, reruns);
                why.findings.iter().all(|finding| !finding.is_cut_short)
            }
            Section::Variations => {
                why.rules = variations::rules(case, &failure, reruns, executor);
                why.rules.len() == later(case).len()
            }
            Section::Chances => {
                let sampling = Sampling::for_run(result.events, request.moments, request.futures);
                let reruns = Reruns { budget, limit: request.chart_limit };
                why.chances = chances(case, &failure, reruns, sampling, executor)?;
                sampling.futures == 0 || !reruns.limit.is_reached()
            }
        };
        if !is_complete {
            why.cut_short.push(section);
        }
        on_section(section, &why);
    }
    Ok(why)
}

fn deciding_events(run: &FailingRun<'_>, failures: &[Failure]) -> Vec<(Failure, SliceEvent)> {
    let entries = run.result().world.recorder.entries();
    let with_event = |failure: &Failure| {
        let index = deciding_event(run.result(), failure)?;
        Some((failure.clone(), of_entry(index, &entries[index], Part::Cause)))
    };
    failures.iter().filter_map(with_event).collect()
}
