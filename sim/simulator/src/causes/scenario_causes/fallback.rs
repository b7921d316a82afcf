//! Looks for a cause in the scenario by trying changes, without knowing why they might help.
//!
//! Any change also shifts the timing of a run. So a change that applies to the whole run counts only if it passes the
//! same test under other timing as a fix of Kafka does.

use super::adjustment::{Adjustment, adjusted};
use super::defaults::{ChangedDefault, default_in, is_set_on_servers};
use super::suspect::{ScenarioCause, Suspect};
use crate::base::layout::enumerated;
use crate::base::nodes::{Process, Status};
use crate::causes::change::later;
use crate::causes::failing_run::FailingRun;
use crate::causes::failure::Failure;
use crate::causes::path::RulesOnPath;
use crate::causes::prevention::all_steps;
use crate::causes::purpose::Purpose;
use crate::causes::replaced_settings::upgraded;
use crate::causes::rerun::{RerunOutcome, Reruns};
use crate::causes::search::{CauseSearch, Judge};
use crate::causes::trail::Trail;
use crate::history::links::Trouble;
use crate::history::walk::Origin;
use crate::language::check::eras;
use crate::language::grammar::step::{Link, Step};
use crate::language::grammar::words::{Many, Role, Setting, Span, Table};
use kafka::config::{ConfigKind, has_an_effect, names};
use kafka::era::{Era, Release};
use kafka::time::{Micros, Time};
use std::cell::OnceCell;
use std::collections::BTreeSet;

/// The time that a cluster gets to recover after the last step. It is longer than the default of every session and
/// request timeout.
const RECOVERY: Span = Span(Micros::from_millis(120_000));

/// The time for a recovery that needs a retransmission of TCP, the end of a connection attempt, or a rebootstrap.
const LONG_RECOVERY: Span = Span(Micros::from_millis(360_000));

/// The search for the cause of one failure by trial.
pub struct Fallback<'a> {
    pub run: &'a FailingRun<'a>,
    pub failure: &'a Failure,
    pub trail: Trail,
    pub reruns: Reruns<'a>,
    /// The name of the failure, and the judge of its reruns.
    pub names: &'a [&'static str],
    pub judge: Judge<'a>,
    pub prepared_search: OnceCell<CauseSearch<'a>>,
}

impl<'a> Fallback<'a> {
    /// Returns the search for a fix of the same failure, which makes the tests under other timing. Preparing it takes a
    /// rerun, which most damage does not need.
    pub fn search(&self) -> &CauseSearch<'a> {
        self.prepared_search.get_or_init(|| {
            CauseSearch::new(self.run.case, self.names, self.judge, self.reruns.budget)
                .within(self.reruns.limit)
                .knowing(RulesOnPath::of(self.run.result(), self.failure, &self.trail))
        })
    }

    /// Finds a default that changed in `fixed_in`, and with whose former value that release has the failure too. The
    /// new value alone need not help in an earlier release, which may lack a setting that goes with it.
    pub fn by_changed_default(&self, fixed_in: Release) -> Option<ScenarioCause> {
        let release = self.run.case.release;
        let fixed = upgraded(self.run.case, fixed_in);
        let cause = |kind: ConfigKind, setting: &'static str| {
            let change = ChangedDefault::before(fixed_in, kind, setting).filter(|it| it.since == fixed_in)?;
            let value = default_in(release, kind, setting)?;
            let former = Some(self.where_unset(kind, setting, value)).filter(|it| !it.is_empty())?;
            if self.reruns.outcome(&adjusted(&fixed, &former)?, self.failure)? != RerunOutcome::Fails {
                return None;
            }
            let explanation = format!("The {} setting {setting}={value}.", kind.name());
            let suspect = Suspect::new(explanation.clone(), vec![self.where_unset(kind, setting, change.to)]);
            let remedies =
                suspect.test(self.run, self.failure, self.reruns).map_or_else(Vec::new, |it| it.remedies);
            Some(ScenarioCause { explanation, changed_default: Some(change), remedies })
        };
        let era = Era::of(release);
        [ConfigKind::Producer, ConfigKind::Consumer, ConfigKind::Broker].into_iter().find_map(|kind| {
            names(kind, &era)
                .filter(|name| has_an_effect(kind, name))
                .find_map(|setting| cause(kind, setting))
        })
    }

    /// Returns the change that gives a setting a value on the nodes for which the scenario has none.
    fn where_unset(&self, kind: ConfigKind, setting: &str, value: &str) -> Vec<Adjustment> {
        let names = &self.run.ready.names;
        if kind != ConfigKind::Broker {
            let clients = names.clients.iter().filter(|client| client.kind.config_kind() == kind);
            let unset = clients.filter(|client| client.spec.settings.get(setting).is_none());
            return unset.map(|client| Adjustment::set(&client.name, setting, value)).collect();
        }
        if is_set_on_servers(&self.run.case.plan, setting) {
            return Vec::new();
        }
        names.brokers.iter().map(|broker| Adjustment::set(&broker.name, setting, value)).collect()
    }

    /// Finds out whether the failure needs the nodes that run an older release than the cluster, and which of the
    /// changes that they lack it needs.
    pub fn by_older_nodes(&self) -> Option<ScenarioCause> {
        let case = self.run.case;
        let releases = case.plan.cluster.eras.0.iter();
        let releases = releases.filter_map(|(node, era)| Some((node, eras::read(era).ok()?.release)));
        let (node, oldest) = releases.filter(|(_, own)| *own < case.release).min_by_key(|(_, own)| *own)?;
        let explanation = format!("The release of {node} is {oldest}.");
        let mut cause = self.confirmed(Suspect::new(explanation, vec![vec![Adjustment::OneRelease]]))?;
        let uniform = adjusted(case, &[Adjustment::OneRelease])?;
        for change in later(&uniform.in_release(oldest)) {
            let reverted = uniform.with(&[(change.rule.to_owned(), change.from.to_owned())]);
            if change.since <= case.release
                && self.reruns.outcome(&reverted, self.failure) == Some(RerunOutcome::Fails)
            {
                let behaviour = change.value_before().about.trim();
                cause.explanation += &format!(" It lacks the change {change}. Its behaviour: {behaviour}");
            }
        }
        Some(cause)
    }

    /// Finds out whether the cluster recovers from a failure of liveness if it gets more time, or if the faults that
    /// are still in force at the end of the run are ended.
    pub fn by_missing_recovery(&self) -> Option<ScenarioCause> {
        let waits_for_network = |step: &Step| match step {
            Step::Cut(cut) => !cut.proxy,
            Step::Restart(restart) => restart.address.is_some(),
            Step::RollingRestart(roll) => roll.address.is_some(),
            _ => matches!(step, Step::PowerOff(_) | Step::DnsOutage(_) | Step::Advertise(_)),
        };
        let may_need_longer = all_steps(&self.run.case.plan.steps).iter().any(waits_for_network);
        self.by_recovery_within(RECOVERY)
            .or_else(|| self.by_recovery_within(may_need_longer.then_some(LONG_RECOVERY)?))
    }

    /// Finds out whether a step is met if a fault on the failure's trail is ended before it.
    pub fn by_missing_repair(&self) -> Option<ScenarioCause> {
        let (result, steps) = (self.run.result(), &self.run.case.plan.steps);
        let index = self.failure.unmet_step(result)?.index;
        let named = |node| Role::Node(result.world.nodes.name(node).to_owned());
        self.lasting_troubles().find_map(|(trouble, words)| {
            let repair = match trouble {
                Trouble::Down(node) => Step::restart(named(node)),
                Trouble::Paused(node) => Step::Resume(named(node)),
                Trouble::Cut(from, to) => {
                    Step::Heal(Link { from: Many(vec![named(from)]), to: Many(vec![named(to)]) })
                }
                _ => return None,
            };
            // A broker cannot register again before its former session has ended.
            let repaired = vec![Step::RunFor(RECOVERY), repair, steps[index].clone()];
            let change = Adjustment::in_place_of(steps, &[index], repaired);
            let suspect = Suspect::new(format!("The step is not met, because {words}."), vec![vec![change]]);
            suspect.test(self.run, self.failure, self.reruns)
        })
    }

    fn by_recovery_within(&self, span: Span) -> Option<ScenarioCause> {
        let waits = Adjustment::FinalStep(Step::RunFor(span));
        let explanation = "The scenario ends before the cluster has recovered.".to_owned();
        let too_short = Suspect::new(explanation, vec![vec![waits.clone()]]);
        if let Some(cause) = too_short.test(self.run, self.failure, self.reruns) {
            return Some(cause);
        }
        let ends = Vec::from_iter(self.steps_that_end_faults().into_iter().map(Adjustment::FinalStep));
        let mut changes = Vec::from_iter(ends.iter().map(|end| vec![end.clone(), waits.clone()]));
        if ends.len() > 1 {
            changes.push([ends, vec![waits]].concat());
        }
        let lasting = Vec::from_iter(BTreeSet::from_iter(self.lasting_troubles().map(|(_, words)| words)));
        let explanation = match self.run.result().world.halted().find(|halted| !halted.has_restarted) {
            Some(halted) => format!("{} has halted, and is not restarted: {}.", halted.node, halted.reason),
            None if lasting.is_empty() => "A fault is still in force at the end of the run.".to_owned(),
            None => format!("A fault is still in force at the end of the run: {}.", enumerated(&lasting)),
        };
        Suspect::new(explanation, changes).test(self.run, self.failure, self.reruns)
    }

    /// Returns the troubles on the trail that last until the end, each with its words.
    fn lasting_troubles(&self) -> impl Iterator<Item = (Trouble, String)> {
        let walk = self.run.result().world.walk(&self.trail.concern).expect("the run has recorded its links");
        let lasting =
            self.trail.origins.iter().flat_map(Origin::troubles).filter(|it| it.ended == Time::NEVER);
        lasting.map(move |spell| (spell.trouble, walk.trouble_in_words(spell.trouble)))
    }

    fn steps_that_end_faults(&self) -> Vec<Step> {
        let mut ends = Vec::new();
        for step in all_steps(&self.run.case.plan.steps) {
            let end = match step {
                Step::Hold(_) | Step::Delay(_) | Step::Drop(_) => Step::Release("all".to_owned()),
                Step::Cut(cut) => Step::Heal(Link { from: cut.from, to: cut.to }),
                Step::StopPolling(consumers) => Step::PollAgain(consumers),
                Step::PauseReading(partitions) => Step::ResumeReading(partitions),
                _ => continue,
            };
            if !ends.contains(&end) {
                ends.push(end);
            }
        }
        for slot in &self.run.result().world.nodes.slots {
            let node = Role::Node(slot.name.to_string());
            match slot.status {
                Status::Paused => ends.push(Step::Resume(node)),
                Status::Down if matches!(*slot.process, Process::Broker(_)) => ends.push(Step::restart(node)),
                Status::Down | Status::Up => {}
            }
        }
        ends
    }

    /// Returns whether no walk from the failure ends at a fault, nor at a setting that is already known to decide.
    pub fn is_unexplained(&self) -> bool {
        let is_fault = |step: &Step| Purpose::of(step) == Purpose::Fault;
        let steps = &self.run.case.plan.steps;
        !self.trail.steps().iter().any(|(place, _)| Step::at(steps, place).is_some_and(is_fault))
            && self.trail.limit_in_words(self.run.result()).is_none()
    }

    /// Finds a setting of the scenario with whose default the failure does not occur.
    pub fn by_own_setting(&self) -> Option<ScenarioCause> {
        let names = &self.run.ready.names;
        let cluster = &self.run.case.plan.cluster;
        let mut tables: Vec<(ConfigKind, Vec<&str>, &Table<Setting>)> = Vec::new();
        let brokers = Vec::from_iter(names.brokers.iter().map(|broker| &*broker.name));
        tables.push((ConfigKind::Broker, brokers, &cluster.settings));
        tables.extend(cluster.brokers.0.0.iter().map(|(name, own)| (ConfigKind::Broker, vec![&**name], own)));
        tables.extend(
            cluster.topics.0.iter().map(|(name, it)| (ConfigKind::Topic, vec![&**name], &it.settings)),
        );
        tables.extend(
            names.clients.iter().map(|it| (it.kind.config_kind(), vec![&*it.name], &it.spec.settings)),
        );
        // The nodes that have the same value get the default together, because any one of them may be enough.
        let mut settings: Vec<(ConfigKind, &(String, Setting), Vec<&str>)> = Vec::new();
        for (kind, owners, table) in tables {
            for setting in &table.0 {
                match settings.iter_mut().find(|known| (known.0, known.1) == (kind, setting)) {
                    Some((_, _, known_owners)) => known_owners.extend(&owners),
                    None => settings.push((kind, setting, owners.clone())),
                }
            }
        }
        settings.into_iter().find_map(|(kind, (name, Setting(value)), owners)| {
            let default = default_in(self.run.case.release, kind, name).filter(|default| default != value)?;
            let explanation = format!(
                "The failure depends on the setting {name}={value} of {owners}, whose default is {default}.",
                owners = enumerated(&owners)
            );
            let change = owners.iter().map(|owner| Adjustment::set(owner, name, default)).collect();
            self.confirmed(Suspect::new(explanation, vec![change]))
        })
    }

    /// Tests a suspect that has one change. The change must cause no new failure, and must also help under other
    /// timing.
    fn confirmed(&self, suspect: Suspect) -> Option<ScenarioCause> {
        let cause = suspect.test(self.run, self.failure, self.reruns)?;
        let remedy = &cause.remedies[0];
        let is_new = |failure: &Failure| !failure.is_in(self.run.result());
        if remedy.has_new_failure && !self.failure.is_of_verdict() {
            return None;
        }
        let changed = adjusted(self.run.case, &remedy.adjustments)?;
        (!remedy.remaining.iter().any(is_new) && self.search().confirms(&changed)).then_some(cause)
    }
}
