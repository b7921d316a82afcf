//! The faults of a session, each with the time from its step to the step that ended it.

use crate::harness::run_history::traffic::FaultSpan;
use kafka::ids::NodeId;
use kafka::time::Time;
use simulator::base::nodes::is_feeder;
use simulator::causes::slice::is_fault;
use simulator::language::grammar::step::restarts::Restart;
use simulator::language::grammar::step::{Respond, Step};
use simulator::language::grammar::step_words::in_words;
use simulator::language::grammar::words::{Role, Span};

/// The nodes of a cluster, as far as the ends of its faults depend on them.
pub(crate) trait FaultyNodes {
    fn with_role(&self, role: &Role) -> Option<NodeId>;

    /// Returns false for a broker that does not serve clients.
    fn serves(&self, node: NodeId) -> bool;

    /// Returns the nodes of real clients. The first stands for all.
    fn real_clients(&self) -> Vec<NodeId>;
}

/// The faults, admin commands and skips of a session, in the order of their steps.
#[derive(Default)]
pub(crate) struct Faults {
    all: Vec<Fault>,
    /// The indexes of the faults whose nodes have been started again, and do not all serve yet.
    starting: Vec<usize>,
}

struct Fault {
    at: Time,
    step: String,
    end: End,
    is_of_cluster: bool,
}

/// When a fault has ended, or which step would end it.
enum End {
    At(Time),
    /// A `restart` or `resume` of these nodes. The fault ends when they serve again.
    Start(Vec<NodeId>),
    /// A `heal` of the links between these two sets of nodes.
    Heal([Vec<NodeId>; 2]),
    /// A `release` of all rules, or of the rule with this name.
    Release(Option<String>),
    /// This step, which undoes a change of an ACL, a password or a quota.
    Undo(Box<Step>),
    /// The step changes a machine, a clock or a listener, and only a further such step can undo that.
    Unknown,
}

impl Faults {
    /// Adds a step that is about to be executed.
    pub fn on_step(&mut self, cluster: &dyn FaultyNodes, step: &Step, now: Time) {
        let nodes = |roles: &[Role]| -> Vec<NodeId> {
            roles.iter().flat_map(Role::entries).filter_map(|role| cluster.with_role(role)).collect()
        };
        let node = |role: &Role| nodes(std::slice::from_ref(role));
        let end = match step.bare() {
            Step::Restart(Restart { node: role, .. }) | Step::Resume(role) => {
                let started = node(role);
                let is_started =
                    |fault: &Fault| matches!(&fault.end, End::Start(down) if covers(cluster, &started, down));
                let ending = self.all.iter().enumerate().filter(|(_, fault)| is_started(fault));
                self.starting.extend(ending.map(|(index, _)| index));
                // A resumed broker serves at once, and an idle cluster may have no event for a long time.
                if matches!(step.bare(), Step::Resume(_)) {
                    self.on_event(cluster, now);
                }
                return;
            }
            Step::Heal(link) => {
                let from = nodes(&link.from.0);
                let to = nodes(&link.to.0);
                let heals = |one: &[NodeId], other: &[NodeId]| {
                    covers(cluster, &from, one) && covers(cluster, &to, other)
                };
                return self.end(
                    now,
                    |end| matches!(end, End::Heal([one, other]) if heals(one, other) || heals(other, one)),
                );
            }
            Step::Release(name) => {
                return self.end(
                    now,
                    |end| matches!(end, End::Release(own) if name == "all" || own.as_ref() == Some(name)),
                );
            }
            Step::RevokeAcl(acl) if !acl.deny => End::Undo(Box::new(Step::GrantAcl(acl.clone()))),
            Step::GrantAcl(acl) if acl.deny => End::Undo(Box::new(Step::RevokeAcl(acl.clone()))),
            Step::InvalidatePassword(user) => End::Undo(Box::new(Step::RestorePassword(user.clone()))),
            undo @ (Step::GrantAcl(_) | Step::RevokeAcl(_) | Step::RestorePassword(_)) => {
                return self.end(now, |end| matches!(end, End::Undo(own) if **own == *undo));
            }
            // The quota of a feed only exempts it from the default quota.
            Step::SetQuota(quota) if quota.client_id.as_deref().is_some_and(is_feeder) => return,
            Step::SetQuota(quota) => {
                let mut removal = quota.clone();
                for (_, limit) in &mut removal.settings.0 {
                    *limit = None;
                }
                let is_removal = removal == *quota;
                let undo = Step::SetQuota(removal);
                if is_removal {
                    return self.end(now, |end| matches!(end, End::Undo(own) if **own == undo));
                }
                End::Undo(Box::new(undo))
            }
            Step::Kill(role) | Step::LoseBroker(role) | Step::Pause(role) => End::Start(node(role)),
            Step::Shutdown(shutdown) => End::Start(node(&shutdown.node)),
            Step::PowerOff(off) => End::Start(node(&off.node)),
            Step::Cut(cut) => End::Heal([nodes(&cut.from.0), nodes(&cut.to.0)]),
            Step::SlowLink(link) => End::Heal([nodes(&link.from.0), nodes(&link.to.0)]),
            Step::Hold(which) | Step::Drop(which) => End::Release(which.name.clone()),
            Step::Delay(which) => End::Release(which.name.clone()),
            Step::Respond(Respond { span: Some(span), .. }) => End::At(now + span.0),
            Step::DnsOutage(outage) => End::At(now + outage.span.0),
            Step::Respond(respond) if respond.count.is_none() => End::Release(respond.name.clone()),
            Step::Advertise(_)
            | Step::SlowCpu(_)
            | Step::Disk(_)
            | Step::StepClock(_)
            | Step::SkewClock(_)
            | Step::Machines(_)
            | Step::LogDir(_) => End::Unknown,
            _ if is_fault(step) => End::At(now),
            _ => return,
        };
        self.all.push(Fault {
            at: now,
            step: in_words(step.bare()),
            end,
            is_of_cluster: disturbs_cluster(step.bare()),
        });
    }

    /// Ends the faults whose brokers serve clients again.
    pub fn on_event(&mut self, cluster: &dyn FaultyNodes, now: Time) {
        self.starting.retain(|index| {
            let end = &mut self.all[*index].end;
            if matches!(end, End::Start(nodes) if nodes.iter().all(|node| cluster.serves(*node))) {
                *end = End::At(now);
            }
            matches!(end, End::Start(_))
        });
    }

    /// Adds a `skip`, during which real clients get no responses and their transactions can time out.
    pub fn on_skip(&mut self, at: Time, until: Time) {
        self.all.push(Fault {
            at,
            step: format!("`skip {}`", Span(until.since(at))),
            end: End::At(until),
            is_of_cluster: false,
        });
    }

    fn end(&mut self, now: Time, is_ended: impl Fn(&End) -> bool) {
        for fault in &mut self.all {
            if is_ended(&fault.end) {
                fault.end = End::At(now);
            }
        }
    }

    pub fn into_spans(self) -> Vec<FaultSpan> {
        let span = |Fault { at, step, end, is_of_cluster }| {
            let ended = if let End::At(ended) = end { Some(ended) } else { None };
            FaultSpan { at, ended, step, is_of_cluster }
        };
        self.all.into_iter().map(span).collect()
    }
}

/// Returns whether a step is a fault of the cluster or the network. The faults of clients are incidents.
fn disturbs_cluster(step: &Step) -> bool {
    use Step::{Evict, FenceProducer, RejectRecord, TimeOutTransaction};
    let is_for_client = matches!(
        step,
        Step::Respond(_) | RejectRecord(_) | Evict(_) | FenceProducer(_) | TimeOutTransaction(_)
    );
    is_fault(step) && !is_for_client && !step.is_of_service()
}

/// Returns whether each node of `some` is among `all`, where the node `clients` stands for every real client.
fn covers(cluster: &dyn FaultyNodes, all: &[NodeId], some: &[NodeId]) -> bool {
    let clients = cluster.real_clients();
    let has_all_clients = clients.first().is_some_and(|first| all.contains(first));
    some.iter().all(|node| all.contains(node) || (has_all_clients && clients.contains(node)))
}

#[cfg(test)]
mod tests {
    use super::*;

    struct NoNodes;

    impl FaultyNodes for NoNodes {
        fn with_role(&self, _: &Role) -> Option<NodeId> {
            None
        }

        fn serves(&self, _: NodeId) -> bool {
            false
        }

        fn real_clients(&self) -> Vec<NodeId> {
            Vec::new()
        }
    }

    #[test]
    fn a_quota_is_one_fault_that_lasts_until_it_is_removed() {
        let mut faults = Faults::default();
        for (at, client_id, limit) in
            [(1, Some("trial-feed"), Some(1_000_000)), (2, None, Some(110)), (3, None, None)]
        {
            let quota =
                serde_json::json!({ "client_id": client_id, "settings": { "producer_byte_rate": limit } });
            faults.on_step(&NoNodes, &Step::SetQuota(serde_json::from_value(quota).unwrap()), Time(at));
        }
        let spans = Vec::from_iter(faults.into_spans().iter().map(|span| (span.at, span.ended)));
        assert_eq!(spans, [(Time(2), Some(Time(3)))]);
    }
}
