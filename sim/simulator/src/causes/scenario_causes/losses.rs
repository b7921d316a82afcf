//! The settings and steps with which Kafka may lose acknowledged records.

use super::adjustment::Adjustment;
use super::defaults::{ChangedDefault, is_set_on_servers};
use super::suspect::Suspect;
use crate::base::layout::{counted, enumerated};
use crate::causes::failing_run::FailingRun;
use crate::causes::prevention::all_steps;
use crate::history::accounts::audit::AuditedRecord;
use crate::language::grammar::file::DeclaredLoss;
use crate::language::grammar::step::Step;
use crate::language::grammar::step_words::in_words;
use crate::language::grammar::words::Setting;
use kafka::collections::Collect;
use kafka::config::ConfigKind;
use kafka::messages::produce::Acks;
use std::collections::BTreeSet;

const UNCLEAN: &str = "unclean.leader.election.enable";

/// The producers and topics of the records that a run has lost in one way.
struct Lost<'a> {
    run: &'a FailingRun<'a>,
    /// The producers that did not use `acks=all`.
    weak_producers: BTreeSet<&'a str>,
    topics: BTreeSet<String>,
    /// The lowest `min.insync.replicas` of the partitions.
    min_isr: usize,
    /// The lowest number of replicas of the partitions.
    replicas: usize,
}

pub(super) fn suspects(run: &FailingRun<'_>, loss: DeclaredLoss) -> Vec<Suspect> {
    let lost = Lost::of(run, loss);
    let suspects = match loss {
        DeclaredLoss::AcksNone | DeclaredLoss::AcksLeader => vec![Some(lost.by_acks(loss))],
        DeclaredLoss::UncleanElection => {
            vec![Some(lost.by_unclean_setting()), lost.by_unclean_step(), lost.by_min_isr()]
        }
        DeclaredLoss::PowerLoss => vec![lost.by_min_isr(), lost.by_only_replica(), lost.by_page_cache()],
    };
    suspects.into_iter().flatten().collect()
}

impl<'a> Lost<'a> {
    fn of(run: &'a FailingRun<'a>, loss: DeclaredLoss) -> Lost<'a> {
        let result = run.result();
        let losses = result.audit.losses().filter(|(_, allowed_by)| *allowed_by == Some(loss.name()));
        let records: Vec<&AuditedRecord> = losses.map(|(record, _)| record).collect();
        let weak = records.iter().filter(|record| record.acks != Acks::All);
        let logs = || records.iter().filter_map(|record| result.world.checks.history.get(record.partition));
        Lost {
            run,
            weak_producers: weak.map(|record| result.world.nodes.name(record.producer)).collect_btree_set(),
            topics: records.iter().map(|record| record.partition.topic.to_string()).collect_btree_set(),
            min_isr: logs().map(|log| log.min_insync_replicas).min().unwrap_or(1),
            replicas: logs().filter_map(|log| Some(log.state.as_ref()?.assigned.len())).min().unwrap_or(1),
        }
    }

    fn on_topics(&self, setting: &str, value: &str) -> Vec<Adjustment> {
        self.topics.iter().map(|topic| Adjustment::set(topic, setting, value)).collect()
    }

    fn with_acks_all(&self) -> Vec<Adjustment> {
        self.weak_producers.iter().map(|producer| Adjustment::set(producer, "acks", "all")).collect()
    }

    /// Returns the change to `acks=all` with one more required replica, unless the topics have too few replicas.
    fn with_higher_min_isr(&self) -> Option<Vec<Adjustment>> {
        let higher = self.on_topics("min.insync.replicas", &(self.min_isr + 1).to_string());
        (self.min_isr < self.replicas).then(|| [self.with_acks_all(), higher].concat())
    }

    /// Returns the change to `acks=all` with two replicas, if the topics have only one.
    fn with_second_replica(&self) -> Option<Vec<Adjustment>> {
        let added = self.topics.iter().cloned().map(Adjustment::AnotherReplica);
        (self.replicas == 1).then(|| self.with_acks_all().into_iter().chain(added).collect())
    }

    /// Returns whether the scenario gives a setting to any of the topics.
    fn is_set_on_topics(&self, setting: &str) -> bool {
        let plan = &self.run.case.plan;
        let mut topics = plan.cluster.topics.0.clone();
        for step in all_steps(&plan.steps) {
            if let Step::CreateTopic(create) = step {
                topics.push((create.topic, create.spec));
            }
        }
        topics.iter().any(|(name, topic)| self.topics.contains(name) && topic.settings.get(setting).is_some())
    }

    fn topic_names(&self) -> String {
        enumerated(&Vec::from_iter(&self.topics))
    }

    fn by_acks(&self, loss: DeclaredLoss) -> Suspect {
        let producers = enumerated(&Vec::from_iter(&self.weak_producers));
        let consequence = match loss {
            DeclaredLoss::AcksNone => "a record counts as sent without any response from its leader",
            _ => "the leader acknowledges a record before its followers have it",
        };
        let mut clients = self.run.ready.names.clients.iter();
        let is_default = clients.any(|client| {
            self.weak_producers.contains(&*client.name) && client.spec.settings.get("acks").is_none()
        });
        let changed_default = ChangedDefault::after(self.run.case.release, ConfigKind::Producer, "acks");
        let mut changes = vec![self.with_acks_all()];
        changes.extend(self.with_higher_min_isr());
        // With `acks=all` alone, the same fault may lose the records in another way.
        changes.push([self.with_acks_all(), self.on_topics(UNCLEAN, "false")].concat());
        changes.push([self.with_acks_all(), self.on_topics("flush.messages", "1")].concat());
        changes.extend(self.with_second_replica());
        Suspect {
            explanation: format!("The setting {} of {producers}: {consequence}.", loss.name()),
            changed_default: changed_default.filter(|_| is_default),
            changes,
        }
    }

    fn by_unclean_setting(&self) -> Suspect {
        let case = self.run.case;
        let changed_default = ChangedDefault::after(case.release, ConfigKind::Broker, UNCLEAN);
        Suspect {
            explanation: format!(
                "The setting {UNCLEAN}=true of {topics}: the controller may elect a replica outside the ISR, and \
                 the records that this replica lacks are lost.",
                topics = self.topic_names()
            ),
            changed_default: changed_default
                .filter(|_| !is_set_on_servers(&case.plan, UNCLEAN) && !self.is_set_on_topics(UNCLEAN)),
            changes: vec![self.on_topics(UNCLEAN, "false")],
        }
    }

    fn by_unclean_step(&self) -> Option<Suspect> {
        let enables = |value: &Option<Setting>| value.as_ref().is_some_and(|value| value.0 == "true");
        let mut steps: Vec<Step> = Vec::new();
        for step in all_steps(&self.run.case.plan.steps) {
            let is_unclean = match &step {
                Step::ElectUnclean(_) => true,
                Step::Set(set) => set.settings.get(UNCLEAN).is_some_and(enables),
                Step::SetBroker(set) => set.settings.get(UNCLEAN).is_some_and(enables),
                _ => false,
            };
            if is_unclean && !steps.contains(&step) {
                steps.push(step);
            }
        }
        if steps.is_empty() {
            return None;
        }
        let explanation = format!(
            "The operator's {steps}: the controller elects a replica outside the ISR, and the records that this \
             replica lacks are lost.",
            steps = enumerated(&Vec::from_iter(steps.iter().map(in_words)))
        );
        let removed = Vec::from_iter(steps.into_iter().map(Adjustment::WithoutStep));
        let also_disabled = [removed.clone(), self.on_topics(UNCLEAN, "false")].concat();
        Some(Suspect::new(explanation, vec![removed, also_disabled]))
    }

    fn by_min_isr(&self) -> Option<Suspect> {
        let explanation = format!(
            "The setting min.insync.replicas={min_isr} of {topics}: an ISR of {replicas} is enough to acknowledge a \
             record, even with acks=all.",
            min_isr = self.min_isr,
            topics = self.topic_names(),
            replicas = counted(self.min_isr as u64, "replica", "replicas")
        );
        Some(Suspect::new(explanation, vec![self.with_higher_min_isr()?]))
    }

    fn by_only_replica(&self) -> Option<Suspect> {
        let explanation = format!(
            "The replication factor 1 of {}: no other broker has a copy of a record.",
            self.topic_names()
        );
        Some(Suspect::new(explanation, vec![self.with_second_replica()?]))
    }

    /// Returns whether a broker has a flush interval, but no interval at which it checks that one.
    fn has_unchecked_flush_interval(&self) -> bool {
        let cluster = &self.run.case.plan.cluster;
        let is_on_topics = self.is_set_on_topics("flush.ms");
        cluster.brokers.0.0.iter().any(|(_, own)| {
            let has = |setting: &str| own.get(setting).or(cluster.settings.get(setting)).is_some();
            (is_on_topics || has("log.flush.interval.ms")) && !has("log.flush.scheduler.interval.ms")
        })
    }

    fn by_page_cache(&self) -> Option<Suspect> {
        let mut explanation = format!(
            "The flush settings of {topics}: a broker acknowledges a record that is only in its page cache, which a \
             power failure erases.",
            topics = self.topic_names()
        );
        if self.has_unchecked_flush_interval() {
            explanation += " A broker without log.flush.scheduler.interval.ms does not check its flush interval on \
                a timer.";
        }
        let has_lost_power = self.run.lines_of("LostPower").next().is_some();
        has_lost_power.then(|| Suspect::new(explanation, vec![self.on_topics("flush.messages", "1")]))
    }
}
