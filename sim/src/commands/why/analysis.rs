//! The whole analysis that `trial why` makes, in the order of its report, and within a limit on processor time.
//!
//! Each [`Section`] stops at its share of the time, so that the search for the cause always gets most of it. An
//! analysis that stays within the limit has the same result on every machine.

use super::chances::{Chance, Sampling, chances};
use super::variations::{self, Ruled, Spared, WithoutField};
use super::waits::{self, ExplainedWait, NamedStep};
use super::what_if::{Replays, WhatIf};
use crate::commands::subject::Subject;
use crate::output::run_report::damage_lines;
use simulator::causes::case::Case;
use simulator::causes::change::later;
use simulator::causes::ending::Ending;
use simulator::causes::executor::Executor;
use simulator::causes::failing_run::FailingRun;
use simulator::causes::failure::{Failure, NO_FAILURE};
use simulator::causes::finding::{Finding, findings, with_all_changes};
use simulator::causes::limit::Limit;
use simulator::causes::longest_waits;
use simulator::causes::rerun::Reruns;
use simulator::causes::slice::{Slice, SliceEvent, of_turn};
use simulator::causes::trail::Trail;
use simulator::causes::wait_parts::DividedWait;
use simulator::history::waits::{Wait, WaitKind};
use simulator::language::syntax::problem::Problem;
use simulator::runner::Copies;
use std::collections::BTreeSet;

/// A part of the analysis and of its report.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Section {
    /// The failures of the run.
    Failures,
    /// The events that led to the first failure, or its wait. This needs a rerun without each step.
    Events,
    /// The cause of each failure, and the runs of the file with each remedy.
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

/// Whether to make the slow analyses: the reruns with each change of a later release, and the chart.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Depth {
    /// Make the chart only if the user has chosen its size.
    Quick,
    /// Make both for a violation or a loss. Programs that read the JSON rely on that.
    FullForVerdict,
    Full,
}

/// What the user has asked for.
pub struct Request<'a> {
    /// The name of the only failure or wait to explain. `None` stands for what has done the most harm.
    pub name: Option<&'static str>,
    pub depth: Depth,
    /// The number of points in the chart of probabilities. `None` chooses it by the length of the run.
    pub moments: Option<u64>,
    /// The number of reruns from each of these points. `None` chooses it by the length of the run.
    pub futures: Option<u32>,
    /// The limit for all sections but the chart.
    pub limit: Limit<'a>,
    /// The limit for the chart.
    pub chart_limit: Limit<'a>,
}

/// The result of the analysis.
pub enum Explanation {
    OfFailure(Box<Why>),
    /// The run has no failure that is worse than this wait, or the user has asked for it.
    OfWait(Box<Overview>, Box<ExplainedWait>),
}

/// What a run has that can be explained.
#[derive(Clone, Debug)]
pub struct Overview {
    pub subject: Subject,
    /// All failures, the most severe first.
    pub failures: Vec<Failure>,
    /// The lines `damage:` of the run's summary.
    pub damage: Vec<String>,
    /// The longest wait of each kind, unless it is short.
    pub waits: Vec<Wait>,
    /// What the run has done to its clients. Each changed run is compared with it.
    pub ending: Ending,
}

/// What a failure has begun with, and what has decided something on the way.
#[derive(Clone, Default, Debug)]
pub struct Roots {
    /// Whether a walk has reached a step, a setting, a rule or a known flaw.
    pub is_known: bool,
    pub steps: Vec<NamedStep>,
    pub flaws: Vec<&'static str>,
    /// The first setting that has made a node refuse, fail or give up where a walk has ended without a step.
    pub limit: Option<String>,
}

/// All results of the analysis of a failing run.
pub struct Why {
    /// What else the run has that can be explained.
    pub overview: Overview,
    /// Whether the slow analyses were made, and the report has all details.
    pub is_full: bool,
    /// The failing test case.
    pub case: Case,
    /// The most severe failure, or the one that the user has chosen. The slice, the variations and the probabilities
    /// are about this failure.
    pub failure: Failure,
    /// The other violations and losses of the run.
    pub other_failures: Vec<Failure>,
    /// The event that decided each failure that is explained, if it has one.
    pub deciding_events: Vec<(Failure, SliceEvent)>,
    /// The events that led to the failure.
    pub slice: Slice,
    /// Where the walks back from the failure have ended.
    pub roots: Roots,
    /// The name and the events of a record that the failure has hit, if it is damage.
    pub life: Option<(String, Vec<SliceEvent>)>,
    /// The wait that the failure consists of, or that ended in it.
    pub wait: Option<ExplainedWait>,
    /// The runs of the file with each change that prevents a failure.
    pub what_if: Vec<WhatIf>,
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
    fn empty(overview: Overview, case: Case, failure: Failure) -> Why {
        Why {
            overview,
            is_full: true,
            roots: Roots::default(),
            life: None,
            wait: None,
            what_if: Vec::new(),
            case,
            failure,
            other_failures: Vec::new(),
            deciding_events: Vec::new(),
            slice: Slice::default(),
            findings: Vec::new(),
            with_all_changes: None,
            rules: Vec::new(),
            steps: Vec::new(),
            fields: Vec::new(),
            chances: Vec::new(),
            cut_short: Vec::new(),
        }
    }

    /// Returns whether the test case is rerun without each step. The walk from a damage has found its steps.
    fn tries_each_step(&self) -> bool {
        self.is_full || self.failure.is_of_verdict() || self.roots.steps.is_empty()
    }

    /// Returns the event that decided a failure. If its cause is in Kafka, that is the event which the cause has
    /// decided, provided that the run shows it.
    pub(super) fn deciding_event(&self, failure: &Failure) -> Option<&SliceEvent> {
        let finding =
            self.findings.iter().find(|it| it.failure == *failure || it.consequences.contains(failure));
        let of_story = self.deciding_events.iter().find(|(own, _)| own == failure).map(|(_, event)| event);
        finding.and_then(|finding| finding.fix.as_ref()?.performed.as_ref()).or(of_story)
    }
}

/// Explains a failure or a wait of a run. Calls `on_section` as soon as the results of a section are known.
///
/// # Errors
/// If the scenario is invalid, or does not have what the request names, or has nothing to explain.
pub fn analyse<C: Executor>(
    subject: &Subject,
    request: &Request<'_>,
    executor: &C,
    on_section: &mut dyn FnMut(Section, &Why),
) -> Result<Explanation, Problem> {
    let case = subject.case();
    let run = FailingRun::record(&case)?;
    let result = run.result();
    let waits = longest_waits::all(result);
    let notable = waits.iter().filter(|wait| wait.lasted >= longest_waits::NOTABLE);
    let overview = Overview {
        subject: subject.clone(),
        failures: subject.failures(result),
        damage: damage_lines(result, &result.experience()),
        waits: notable.cloned().collect(),
        ending: run.ending.clone(),
    };
    subject.check_executed(result)?;
    let kind = WaitKind::ALL.into_iter().find(|kind| Some(kind.name()) == request.name);
    let wait = match (kind, request.name, overview.failures.first()) {
        (Some(own), ..) => Some(longest_waits::longest(result, own).ok_or_else(|| without_wait(kind))?),
        (None, Some(_), _) => None,
        (None, None, Some(worst)) => longest_waits::worse_than(worst, &waits, result).cloned(),
        (None, None, None) => Some(waits.first().cloned().ok_or_else(|| without_wait(None))?),
    };
    if let Some(wait) = wait {
        let reruns = Reruns { budget: Case::budget(result.events), limit: request.limit };
        let replays = Replays { subject, run: &run, reruns };
        return Ok(Explanation::OfWait(
            Box::new(overview),
            Box::new(waits::explain(DividedWait::of(&wait, &result.world), replays, executor)),
        ));
    }
    let failure = Failure::chosen(&overview.failures, request.name)?;
    let subject = &subject.examining(&failure);
    let overview = Overview { subject: subject.clone(), ..overview };
    let own_case = subject.case_for(&failure);
    let own_run = if own_case == case { None } else { Some(FailingRun::record(&own_case)?) };
    let why = Why::empty(overview, own_case.clone(), failure);
    let why = of_failure(why, subject, own_run.as_ref().unwrap_or(&run), request, executor, on_section)?;
    Ok(Explanation::OfFailure(Box::new(why)))
}

fn without_wait(kind: Option<WaitKind>) -> Problem {
    match kind {
        Some(kind) => Problem::new(format!("this run has no {}", kind.name())),
        None => Problem::new(format!("this run does not fail, and nothing in it waits: {NO_FAILURE}"))
            .help("the scenario may fail in another Kafka release (`--era`) or with another seed (`--seed`)"),
    }
}

fn of_failure<C: Executor>(
    mut why: Why,
    subject: &Subject,
    run: &FailingRun<'_>,
    request: &Request<'_>,
    executor: &C,
    on_section: &mut dyn FnMut(Section, &Why),
) -> Result<Why, Problem> {
    let case = &why.case.clone();
    let failure = &why.failure.clone();
    let result = run.result();
    let in_verdict = Failure::in_verdict(result);
    let explained = if request.name.is_none() && failure.is_of_verdict() {
        in_verdict.clone()
    } else {
        vec![failure.clone()]
    };
    let budget = Case::budget(result.events);
    let is_slow =
        request.depth == Depth::Full || request.depth == Depth::FullForVerdict && failure.is_of_verdict();
    why.is_full = is_slow;
    let trail = Trail::of(result, failure);
    for section in Section::ALL {
        let reruns = Reruns { budget, limit: request.limit }.until_percent(section.ends_at_percent());
        // The runs of the file are few, and without them the report could name no remedy.
        let replays = Replays { subject, run, reruns: Reruns { budget, limit: request.limit } };
        let is_complete = match section {
            Section::Failures => {
                why.other_failures = in_verdict.iter().filter(|other| *other != failure).cloned().collect();
                why.deciding_events = deciding_events(run, &explained);
                true
            }
            Section::Events => {
                let steps = trail.steps().into_iter().map(|step| NamedStep::of(step, run, subject));
                why.roots = Roots {
                    is_known: trail.has_root(result),
                    steps: steps.collect(),
                    flaws: trail.flaws(result),
                    limit: trail.limit_in_words(result),
                };
                why.life = life(run, &trail).filter(|_| !failure.is_of_verdict());
                why.wait = trail.wait.clone().map(|wait| waits::explain(wait, replays, executor));
                why.fields = variations::fields(case, failure, reruns);
                let mut needed = BTreeSet::new();
                if why.tries_each_step() {
                    let copies = Copies::default();
                    why.steps = variations::steps(case, failure, reruns, is_slow, &copies, executor);
                    needed = variations::sufficient(case, failure, reruns, &why.steps, &copies);
                }
                why.slice = run.slice(failure, &trail, &needed);
                !(why.tries_each_step() && reruns.limit.is_reached())
            }
            Section::Causes => {
                why.findings = findings(run, &explained, reruns, is_slow);
                why.with_all_changes = with_all_changes(run, &why.findings, reruns);
                why.what_if = replays.of_findings(&why.findings);
                why.what_if.extend(replays.of_fields(failure, &why.fields));
                let needed = why.steps.iter().filter(|it| it.breaks == Some(false)).map(|it| it.index);
                let steps = if why.tries_each_step() {
                    Vec::from_iter(needed)
                } else {
                    Vec::from_iter(trail.steps().into_iter().map(|(place, _)| place[0]))
                };
                // Leaving out a fault is no remedy, so a quick analysis tries it only for lack of a cause.
                if is_slow || !why.findings.iter().any(Finding::has_cause) {
                    why.what_if.extend(replays.of_steps(failure, &steps, executor));
                }
                why.findings.iter().all(|finding| !finding.is_cut_short) && !replays.reruns.limit.is_reached()
            }
            Section::Variations if is_slow => {
                why.rules = variations::rules(case, failure, reruns, executor);
                why.rules.len() == later(case).len()
            }
            Section::Chances if is_slow || request.moments.is_some() || request.futures.is_some() => {
                let sampling = Sampling::for_run(result.events, request.moments, request.futures);
                let reruns = Reruns { budget, limit: request.chart_limit };
                why.chances = chances(case, failure, reruns, sampling, executor)?;
                sampling.futures == 0 || !reruns.limit.is_reached()
            }
            Section::Variations | Section::Chances => true,
        };
        if !is_complete {
            why.cut_short.push(section);
        }
        on_section(section, &why);
    }
    Ok(why)
}

fn life(run: &FailingRun<'_>, trail: &Trail) -> Option<(String, Vec<SliceEvent>)> {
    let (life, walk) = trail.life.as_ref().zip(run.result().world.walk(&trail.concern))?;
    Some((life.name.clone(), life.turns.iter().map(|turn| of_turn(turn, walk)).collect()))
}

fn deciding_events(run: &FailingRun<'_>, failures: &[Failure]) -> Vec<(Failure, SliceEvent)> {
    let with_event = |failure: &Failure| {
        let slice = Slice::of(run.result(), failure, &Trail::of(run.result(), failure));
        Some((failure.clone(), slice.deciding?))
    };
    failures.iter().filter_map(with_event).collect()
}
