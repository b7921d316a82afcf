//! `share-sessions`: a leader keeps the sessions and the acquisition locks of share consumers.

use super::broker_step::{BrokerStep, Objection};
use super::report::Report;
use crate::checkers::findings::{Part, Property, PropertyIndex, breach, exceptions};
use crate::checkers::properties::requests::session_of;
use crate::checkers::properties::share_delivery::leaders::inclusive;
use crate::history::observation::ranges::Ranges;
use kafka::broker::Broker;
use kafka::broker::replica::view::Role;
use kafka::collections::SortedMap;
use kafka::era::Release;
use kafka::error::ErrorCode;
use kafka::ids::{ConnectionId, Offset, TopicPartition};
use kafka::messages::share_acknowledge::{CLOSE, OPEN, ShareAcknowledgeRequest};
use kafka::messages::{Request, Response};
use kafka::node::ReplyTo;
use kafka::share::{AcknowledgeType, PartitionChange, SharePartitionKey, StateCause};
use kafka::time::{Micros, Time};
use std::sync::Arc;

pub(crate) const INFO: Property = Property {
    name: "share-sessions",
    claim: "only the leader of a partition has its share-partitions. It serves a request only with the next epoch \
         of its share session. A member keeps an acquired record until it acknowledges it, its lock expires or \
         its own session ends. A record is finished when its acceptance is confirmed. From 4.2 on, the last of \
         three or more delivery attempts is made for one record alone",
    broken: "a broker serves a stale share session, or takes a record from its holder",
    source: "KIP-932",
    exceptions: Exception::ALL,
    ..Property::protocol(PropertyIndex::share_sessions, Part::ShareGroups)
};

exceptions! {
    /// A confirmed acceptance need not show if the share-partition was loaded again between the request and its
    /// response.
    ReloadedPartition,
}

/// The share sessions of one member at one broker.
#[derive(Clone, Default)]
struct Sessions {
    /// The number of sessions that the member has opened, which identifies the latest.
    opened: u32,
    /// The latest session that the member has closed, or whose connection is lost.
    ended: u32,
    connection: Option<ConnectionId>,
    /// The epoch that the next request must have, if that is certain.
    next_epoch: Option<i32>,
}

/// The acquisition of a record.
#[derive(Copy, Clone, PartialEq)]
struct Lock {
    session: u32,
    since: Time,
    duration: Micros,
}

/// The first offset of a batch that a waiting request accepts.
#[derive(Clone)]
struct Accepted {
    reply_to: ReplyTo,
    key: SharePartitionKey,
    offset: i64,
    /// Whether the share-partition has been loaded since the request arrived.
    is_reloaded: bool,
}

/// The share sessions and the locks of a broker, as its requests and its changes of records show them.
#[derive(Clone, Default)]
pub(super) struct ShareSessions {
    /// The sessions by group and member id.
    members: SortedMap<(Arc<str>, Arc<str>), Sessions>,
    locks: SortedMap<SharePartitionKey, Ranges<Lock>>,
    accepted: Vec<Accepted>,
}

pub(super) fn check_leadership(step: &BrokerStep<'_>, report: &mut Report<'_>) {
    if step.finished.changed.is_empty() && step.broker.share_changes().is_empty() {
        return;
    }
    for (key, shared) in step.broker.share_partitions() {
        let partition = shared.partition;
        if step.broker.replica(partition).is_some_and(|view| matches!(view.role, Role::Follower(_))) {
            let deed = breach!({ partition, group: &key.group },
                "has a share-partition of {partition} for group {group}, although it is a follower");
            report.add(&INFO, deed);
        }
    }
}

impl ShareSessions {
    fn sessions(&mut self, group: &Arc<str>, member: &Arc<str>) -> &mut Sessions {
        self.members.entry((group.clone(), member.clone())).or_default()
    }

    /// Returns why the request must fail, if it must. `is_order_known` says whether the broker handles it at once,
    /// and holds back no earlier request.
    pub fn on_request(
        &mut self,
        reply_to: ReplyTo,
        request: &ShareAcknowledgeRequest,
        is_order_known: bool,
    ) -> Option<Objection> {
        for (partition, batches) in &request.acknowledgements {
            let key = SharePartitionKey { group: request.group.clone(), partition: *partition };
            for batch in
                batches.iter().filter(|it| it.types.first() == Some(&(AcknowledgeType::Accept as i8)))
            {
                self.accepted.push(Accepted {
                    reply_to,
                    key: key.clone(),
                    offset: batch.first,
                    is_reloaded: false,
                });
            }
        }
        let sessions = self.sessions(&request.group, &request.member);
        match request.session_epoch {
            OPEN => {
                sessions.opened += 1;
                sessions.connection = Some(reply_to.connection);
                sessions.next_epoch = Some(1);
            }
            CLOSE => sessions.ended = sessions.opened,
            epoch if sessions.next_epoch == Some(epoch) => sessions.next_epoch = epoch.checked_add(1),
            _ => {
                let because = "the request does not have the next epoch of its share session";
                return sessions.next_epoch.map(|_| Objection { property: &INFO, because, exception: None });
            }
        }
        // A request that is held back may open or close a session at any time.
        if !is_order_known {
            sessions.next_epoch = None;
            sessions.ended = sessions.opened;
        }
        None
    }

    pub fn on_response(
        &mut self,
        to: ReplyTo,
        request: &Request,
        response: &Response,
        broker: &Broker,
        report: &mut Report<'_>,
    ) {
        let Some(request) = session_of(request) else { return };
        let response = match response {
            Response::ShareFetch(it) => &*it.session,
            Response::ShareAcknowledge(it) => it,
            _ => return,
        };
        if request.session_epoch == CLOSE
            || response.error.is_some_and(|it| it != ErrorCode::INVALID_SHARE_SESSION_EPOCH)
        {
            let sessions = self.sessions(&request.group, &request.member);
            sessions.next_epoch = None;
            sessions.ended = sessions.opened;
        }
        for Accepted { key, offset, is_reloaded, .. } in self.accepted.extract_if(.., |it| it.reply_to == to)
        {
            let Some((_, shared)) = broker.share_partitions().find(|(of, _)| **of == key) else { continue };
            let is_confirmed = response.results.get(&key.partition) == Some(&Ok(()));
            if is_confirmed
                && offset >= shared.start
                && !shared.records().any(|(at, it)| at == offset && it.state.is_finished())
                && !report.excuses(Exception::ReloadedPartition, is_reloaded)
            {
                let deed = breach!({
                        partition: shared.partition,
                        offset: Offset(offset),
                        group: &key.group,
                        member: &request.member,
                    },
                    "confirms that share group {group} has accepted offset {offset} of {partition}, but that \
                     record is not finished");
                report.add(&INFO, deed);
            }
        }
    }

    pub fn on_disconnect(&mut self, connection: ConnectionId) {
        for sessions in self.members.values_mut().filter(|it| it.connection == Some(connection)) {
            sessions.ended = sessions.opened;
        }
    }

    pub fn on_change(
        &mut self,
        key: &SharePartitionKey,
        partition: TopicPartition,
        change: &PartitionChange,
        step: &BrokerStep<'_>,
        report: &mut Report<'_>,
    ) {
        if let PartitionChange::Loaded { .. } = change {
            self.locks.remove(key);
            for accepted in self.accepted.iter_mut().filter(|accepted| accepted.key == *key) {
                accepted.is_reloaded = true;
            }
        }
        let PartitionChange::Records { batch, cause, member: Some(member) } = change else { return };
        let Sessions { opened, ended, .. } = *self.sessions(&key.group, member);
        let now = step.finished.now;
        let config = step.broker.share_group_config(&key.group);
        let duration = config.lock_duration;
        let group = &key.group;
        if *cause == StateCause::Fetched
            && batch.count == config.delivery_limit
            && batch.count > 2
            && batch.offsets.end - batch.offsets.start > 1
            && step.finished.era.release.is_in(&[(Release::new(4, 2, 0), Release::NEXT)])
        {
            let deed = breach!({ partition, offsets: inclusive(&batch.offsets), group, member },
                "makes the last delivery attempt for several records of {partition} at once");
            report.add(&INFO, deed);
        }
        let locks = self.locks.entry(key.clone()).or_default();
        for (offsets, lock) in locks.within(batch.offsets.clone()) {
            let objection = match (cause, lock) {
                (StateCause::SessionEnded, Some(lock)) if ended < lock.session => "its session has not ended",
                (StateCause::LockExpired, Some(lock)) if now < lock.since + lock.duration.min(duration) => {
                    "its lock has not expired"
                }
                _ => continue,
            };
            let first = offsets.start;
            let deed = breach!({ partition, offsets: inclusive(&offsets), group, member },
                "takes offset {first} of {partition} from member {member}, although {objection}");
            report.add(&INFO, deed);
        }
        let lock = (*cause == StateCause::Fetched).then_some(Lock { session: opened, since: now, duration });
        locks.update(batch.offsets.clone(), |_| lock);
    }
}
