//! `members-join`: once the cluster is stable, every consumer that has subscribed is a member of its group.
//!
//! The other liveness properties of groups judge only members. They would not notice a coordinator that admits nobody.

use super::excuse::{can_write, is_blocked_transform, is_stopped_by_application, knows_nobody};
use crate::base::nodes::{Nodes, Process, Status};
use crate::checkers::findings::{Context, Property, PropertyIndex, exceptions, report};
use crate::history::observation::groups_seen::{GroupsSeen, current, offsets_partition};
use crate::history::observation::history::History;
use kafka::consumer::application::Doing;
use kafka::consumer::member::Member;
use kafka::consumer::membership::MemberState;
use kafka::consumer::share_consumer::ShareConsumer;
use kafka::error::ErrorCode;
use kafka::ids::NodeId;

pub(crate) const INFO: Property = Property {
    name: "members-join",
    claim: "at the end of the run, every consumer or share consumer that has subscribed and polls is a member of its \
         group",
    broken: "a consumer never joins its group",
    exceptions: Exception::ALL,
    ..Property::liveness(PropertyIndex::members_join)
};

exceptions! {
    /// The coordinator cannot write, every broker that the consumer knows is down or has left its advertised address,
    /// or its application cannot finish a transaction.
    Unreachable,
    /// Another consumer has the `group.instance.id`. The error must be FENCED_INSTANCE_ID or UNRELEASED_INSTANCE_ID.
    TakenInstanceId,
    /// GROUP_ID_NOT_FOUND has ended the membership, because the group is deleted, lost or classic. A consumer group
    /// must have existed, and a share group must have had a permitted loss in `__consumer_offsets`.
    GroupNotFound,
}

pub(crate) fn finish(groups: &GroupsSeen, history: &History, context: &mut Context<'_>) {
    let nodes = context.nodes;
    if !context.in_force(&INFO) {
        return;
    }
    for (node, slot) in (0..).map(NodeId).zip(&nodes.slots).filter(|(_, slot)| slot.status == Status::Up) {
        let Process::Consumer(consumer) = &*slot.process else { continue };
        let (group, absence) = match (consumer.share(), consumer.member()) {
            (Some(shared), _) => (shared.group(), of_share_consumer(shared, nodes)),
            (None, Some(member)) => (member.membership.group(), of_consumer(member, nodes)),
            (None, None) => continue,
        };
        let Some((absence, log)) = absence.zip(offsets_partition(history, nodes, group)) else { continue };
        let is_shared = consumer.share().is_some();
        let is_excused = match absence {
            // The client's credentials or the data are at fault, and not the group protocol.
            Absence::Refused(
                ErrorCode::SASL_AUTHENTICATION_FAILED
                | ErrorCode::GROUP_AUTHORIZATION_FAILED
                | ErrorCode::TOPIC_AUTHORIZATION_FAILED
                | ErrorCode::CORRUPT_MESSAGE,
            ) => continue,
            Absence::NotJoined if is_stopped_by_application(node, nodes) => continue,
            Absence::Refused(ErrorCode::FENCED_INSTANCE_ID | ErrorCode::UNRELEASED_INSTANCE_ID) => {
                context.excuses(Exception::TakenInstanceId, !is_shared)
            }
            Absence::Refused(ErrorCode::GROUP_ID_NOT_FOUND) => {
                let may_be_gone =
                    if is_shared { log.has_declared_loss() } else { groups.get(group).is_some() };
                context.excuses(Exception::GroupNotFound, may_be_gone)
            }
            _ => false,
        };
        let is_unreachable = !can_write(log, nodes)
            || knows_nobody(node, nodes)
            || is_blocked_transform(group, history, context);
        if is_excused || context.excuses(Exception::Unreachable, is_unreachable) {
            continue;
        }
        let problem = match absence {
            Absence::Refused(error) => format!("{error:?} has ended its membership in"),
            Absence::NotJoined => "is not a member of".to_owned(),
        };
        report!(context, &INFO, { partition: log.partition, group, node },
            "{node} has subscribed, but {problem} group {group}.");
    }
}

/// Why a consumer is not a member of its group.
#[derive(Copy, Clone)]
enum Absence {
    NotJoined,
    Refused(ErrorCode),
}

fn of_consumer(member: &Member, nodes: &Nodes) -> Option<Absence> {
    let membership = &member.membership;
    if let Some(MemberState::Fatal(error)) = membership.member_state() {
        return Some(Absence::Refused(error));
    }
    let polls =
        !membership.topics().is_empty() && !member.is_closed() && member.application.doing != Doing::Nothing;
    let is_member =
        current(nodes, membership.group()).is_some_and(|group| group.has(membership.generation().0));
    (polls && !is_member).then_some(Absence::NotJoined)
}

fn of_share_consumer(consumer: &ShareConsumer, nodes: &Nodes) -> Option<Absence> {
    if let Some(error) = consumer.failure() {
        return Some(Absence::Refused(error));
    }
    let mut groups = nodes.brokers().filter_map(|(_, broker)| broker.groups().share_group(consumer.group()));
    let is_member = groups.any(|group| group.members.contains_key(consumer.member_id()));
    (!is_member && !consumer.is_closed()).then_some(Absence::NotJoined)
}
