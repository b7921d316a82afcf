//! Extracts the applications and the traffic from a scenario file, so that `trial explore --cluster` and `trial report`
//! can run them under other faults.
//!
//! The steps that start an application or a workload are kept wherever they are. The other application steps are kept
//! only before the file's first fault, because later ones belong to the file's own incident. All kept steps run in
//! their order at one instant. Transactions that the file scripts step by step depend on its waits, and are left out.

use crate::language::check::names::ClientKind;
use crate::language::check::validate::ValidScenario;
use crate::language::grammar::cluster::{ClientSpec, Cluster};
use crate::language::grammar::step::{Application, Kind, Step, Workload};
use crate::language::grammar::words::Span;
use crate::language::limits::{STEP_BYTES, STEP_RECORDS};
use crate::language::syntax::source::Path;
use kafka::collections::Collect;
use kafka::time::Micros;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// The entry of [`OwnApplications::left_out`] for a file whose clients have users.
const ACLS: &str = "acls";

/// The cluster of a scenario file, and the steps that start its applications.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct OwnApplications {
    /// The file's cluster, with the clients that the file does not declare and the topics that its steps create.
    pub cluster: Cluster,
    pub steps: Vec<Step>,
    /// The verbs of the application steps that are not kept, and [`ACLS`].
    pub left_out: BTreeSet<String>,
}

impl OwnApplications {
    pub fn of(ready: &ValidScenario) -> OwnApplications {
        let (scenario, names) = (ready.scenario(), &ready.names);
        let mut own = OwnApplications {
            cluster: scenario.cluster.clone(),
            steps: Vec::new(),
            left_out: BTreeSet::new(),
        };
        let undeclared =
            names.clients.iter().filter(|client| scenario.cluster.clients.get(&client.name).is_none());
        own.cluster.clients.0.extend(undeclared.map(|client| (client.name.clone(), client.spec.clone())));
        own.left_out.extend(own.cluster.remove_users().then(|| ACLS.to_owned()));
        let (mut is_before_faults, mut has_time_passed) = (true, false);
        for (index, step) in scenario.steps.iter().enumerate() {
            let path = Path::default().key("steps").index(index).key(step.verb());
            let doer = || names.doers.of(&path).to_owned();
            let is_plain = |name: &str| {
                names.client(name).is_some_and(|it| it.spec.settings.get("transactional.id").is_none())
            };
            let mut step = step.bare().clone();
            let is_environment = matches!(step, Step::Machines(_) | Step::SlowLink(_) | Step::DropIdle(_));
            has_time_passed |= matches!(step, Step::RunFor(_) | Step::RunUntil(_));
            is_before_faults &= step.kind() != Kind::Fault || is_environment || !has_time_passed;
            let is_kept = match &mut step {
                Step::Workload(workload) => is_plain(workload.by.insert(doer())),
                Step::Produce(produce) => {
                    produce.acks = None;
                    is_plain(produce.by.insert(doer())) && is_before_faults
                }
                Step::Consume(consume) => {
                    consume.by = Some(doer());
                    true
                }
                Step::Subscribe(_) | Step::Transform(_) => true,
                Step::Process(_) | Step::Application(_) | Step::Records(_) => is_before_faults,
                Step::CreateTopic(create) if create.refused.is_none() => {
                    let spec = names.with_defaults(&create.spec);
                    // A topic that the file deletes and creates again keeps its first form.
                    _ = own.cluster.topics.add(create.topic.clone(), spec);
                    false
                }
                _ => false,
            };
            if is_kept {
                own.steps.push(step);
            } else if is_environment
                || step.kind() == Kind::Application
                    && !matches!(step, Step::StopWorkload(_) | Step::Jstack(_))
            {
                own.left_out.insert(step.verb().to_owned());
            }
        }
        own.forget_unsent_records();
        own
    }

    /// Removes the `application` steps that refer to records of `produce` steps that are not kept.
    fn forget_unsent_records(&mut self) {
        let sent: BTreeSet<String> = self.steps.iter().flat_map(values).cloned().collect_btree_set();
        let is_unsent =
            |it: &Application| it.throws_on.iter().flat_map(|all| &all.0).any(|it| !sent.contains(it));
        let in_steps =
            self.steps.extract_if(.., |step| matches!(step, Step::Application(it) if is_unsent(it)));
        if in_steps.count() + self.cluster.application.0.extract_if(.., |it| is_unsent(it)).count() > 0 {
            self.left_out.insert("application".to_owned());
        }
    }

    /// Returns whether the kept steps send records.
    pub fn has_traffic(&self) -> bool {
        self.steps.iter().any(is_traffic)
    }

    /// Returns the first producer that is neither transactional nor part of a `transform`, and so can send any record.
    pub fn free_producer(&self) -> Option<&str> {
        let is_free = |(name, spec): &&(String, ClientSpec)| {
            ClientKind::of_client(name, spec) == Some(ClientKind::Producer)
                && spec.settings.get("transactional.id").is_none()
                && self.transform_instances().all(|(_, producer)| producer != name)
        };
        self.cluster.clients.0.iter().find(is_free).map(|(name, _)| name.as_str())
    }

    /// Returns the consumer and the producer of each instance of a `transform`.
    pub fn transform_instances(&self) -> impl Iterator<Item = &(String, String)> {
        self.steps.iter().flat_map(|step| match step {
            Step::Transform(transform) => transform.by.0.as_slice(),
            _ => &[],
        })
    }

    /// Makes every workload last for `duration`, or as long as the limits of a step allow.
    pub fn extend_workloads(&mut self, duration: Micros) {
        let count = self.steps.iter().filter(|step| matches!(step, Step::Workload(_))).count() as u64;
        for step in &mut self.steps {
            if let Step::Workload(workload) = step {
                (workload.count, workload.during) =
                    (None, Some(Span(duration.min(longest(workload, count)))));
            }
        }
    }

    /// Returns a warning that names the application steps that are not kept.
    pub fn warning(&self) -> Option<String> {
        let shared = if self.left_out.contains("share_subscribe") { "share consumers, " } else { "" };
        let verbs: Vec<String> =
            self.left_out.iter().filter(|verb| *verb != ACLS).map(|verb| format!("`{verb}`")).collect();
        let of_users = self.left_out.contains(ACLS).then(|| {
            "the users and ACLs of the file are LEFT OUT: every client may do everything".to_owned()
        });
        let of_steps = (!verbs.is_empty()).then(|| {
            format!(
                "some of the file's {} steps are NOT RUN: {shared}scripted transactions, changes to links and machines, \
                 and steps after the file's first fault",
                verbs.join(", ")
            )
        });
        of_users.into_iter().chain(of_steps).reduce(|one, other| format!("{one}; {other}"))
    }
}

/// Returns whether a step sends records.
pub fn is_traffic(step: &Step) -> bool {
    matches!(step, Step::Workload(_) | Step::Produce(_))
}

/// Returns the record values that a step produces, including those of the steps in a `when`.
pub(crate) fn values(step: &Step) -> Vec<&String> {
    match step.bare() {
        Step::Produce(produce) => produce.named().collect(),
        Step::When(when) => when.steps.iter().flat_map(values).collect(),
        _ => Vec::new(),
    }
}

/// Returns the longest duration of a workload that shares the limits of one step with `count` workloads.
pub fn longest(workload: &Workload, count: u64) -> Micros {
    let records = STEP_RECORDS.min(STEP_BYTES / u64::from(workload.size.unwrap_or(100))) / count;
    let sends = (records / u64::from(workload.records.unwrap_or(1))).max(1);
    Micros(sends.saturating_mul(workload.every.0.0))
}
