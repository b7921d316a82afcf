//! Sends random sequences of group and transaction requests, as a faulty real client could. No sequence may fail an
//! assertion of a coordinator, or keep a member or a transaction beyond its timeout.

use super::refusals::{with_kraft, with_zookeeper};
use super::requests::{MINUTE, add_to_txn, commit, init, of_transaction};
use super::tp;
use crate::broker::Broker;
use crate::era::Release;
use crate::group::metadata::GroupState;
use crate::messages::*;
use crate::time::Micros;
use crate::transaction::records::TransactionState;
use bytes::Bytes;
use std::sync::Arc;

/// A linear congruential generator.
struct Random(u64);

impl Random {
    fn below(&mut self, bound: usize) -> usize {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) as usize % bound
    }

    fn pick<T: Clone>(&mut self, choices: &[T]) -> T {
        choices[self.below(choices.len())].clone()
    }
}

/// Returns a random request for the group `g` or the transactional id `a`. Most of its fields match the coordinator's
/// current state.
fn any_request(broker: &Broker, random: &mut Random) -> Request {
    let known = broker.groups().group("g");
    let mut members: Vec<Arc<str>> = vec!["".into()];
    members.extend(known.iter().flat_map(|group| group.members.iter().map(|member| member.id.clone())));
    members.extend(known.iter().flat_map(|group| group.pending.keys().cloned()));
    let (group, member): (Arc<str>, _) = ("g".into(), random.pick(&members));
    let generation = known.map_or(0, |group| group.generation) - random.pick(&[0, 0, 0, 1]);
    let instance = random.pick(&[None, None, None, Some("i"), Some("j")]).map(Arc::from);
    let transaction = broker.transactions().and_then(|coordinator| coordinator.transaction("a"));
    let (id, epoch) = transaction.map_or((0, 0), |metadata| metadata.now.producer);
    let producer =
        random.pick(&[(id, epoch), (id, epoch), (id, epoch), (id, epoch - 1), (id, i16::MAX), (-1, -1)]);
    let garbage = || Bytes::from_static(b"\0\0\x7f");
    match random.below(16) {
        0..=2 => {
            let protocols = random.pick(&[&["x"][..], &["x", "y"], &["y", "x"], &["y"], &[]]);
            join_group::JoinGroupRequest {
                group,
                client: "c".into(),
                session_timeout: Micros::from_millis(6_000),
                rebalance_timeout: Micros::from_millis(random.pick(&[0, 500, 4_000])),
                member,
                instance,
                protocol_type: random.pick(&["consumer", "consumer", "consumer", "connect"]).into(),
                protocols: protocols.iter().map(|name| ((*name).into(), garbage())).collect(),
                reason: None,
            }
            .into()
        }
        3..=5 => {
            let assignments = vec![(random.pick(&members), garbage())];
            sync_group::SyncGroupRequest {
                group,
                generation,
                member,
                instance,
                protocol_type: None,
                protocol: None,
                assignments,
            }
            .into()
        }
        6 => heartbeat::HeartbeatRequest { group, generation, member, instance }.into(),
        7 => {
            let members = vec![leave_group::LeavingMember { member, instance, reason: None }];
            leave_group::LeaveGroupRequest { group, members }.into()
        }
        8 | 9 => {
            // The test never commits offsets with a future producer epoch. In releases without transaction
            // verification, such a commit makes the leader reject all later transaction markers.
            let producer = Some(producer).filter(|producer| producer.1 <= epoch && random.below(2) == 0);
            commit(producer, ("g", random.pick(&[generation, -1]), &member), "t-0", 0)
        }
        10 => random.pick(&[
            delete_groups::DeleteGroupsRequest { group: group.clone() }.into(),
            offset_delete::OffsetDeleteRequest { group, partitions: vec![tp("t-0")] }.into(),
        ]),
        11 => init("a", random.pick(&[Micros(1_000), MINUTE]), random.pick(&[None, Some(producer)])),
        12 => add_to_txn("a", producer, "t-0", false),
        13 => of_transaction(ApiKey::AddOffsetsToTxn, "a", producer),
        _ => {
            end_txn::EndTxnRequest { transactional_id: "a".into(), producer, committed: random.below(2) == 0 }
                .into()
        }
    }
}

/// Returns a request in a random version that the release supports, or `None` if the release lacks its API.
fn in_any_version(mut request: Request, release: Release, random: &mut Random) -> Option<(i16, Request)> {
    let (oldest, newest) = (request.api().oldest_version(release), request.api().newest_version(release)?);
    let any = oldest + random.below((newest - oldest + 1) as usize) as i16;
    let version = random.pick(&[any, newest]);
    request.keep_to(version);
    Some((version, request))
}

/// Returns the states of the group `g` and of the transactional id `a`.
fn states(broker: &Broker) -> (Option<GroupState>, Option<TransactionState>) {
    let transaction = broker.transactions().and_then(|coordinator| coordinator.transaction("a"));
    (broker.groups().group("g").map(|group| group.state), transaction.map(|metadata| metadata.now.state))
}

/// Sends random requests to a cluster, and checks that no member or transaction outlasts its timeout. `$broker` is the
/// cluster's coordinator.
macro_rules! send_any_requests {
    ($cluster:ident, $broker:expr) => {
        let release = $cluster.network.era.release;
        let (mut random, mut seen) = (Random(1), Vec::new());
        for _ in 0..1_500 {
            let request = any_request($broker, &mut random);
            let Some((version, request)) = in_any_version(request, release, &mut random) else { continue };
            $cluster.network.ask(1, version, request);
            $cluster.network.run(random.pick(&[0, 0, 1, 5, 20, 400]));
            seen.push(states($broker));
        }
        assert!(seen.iter().any(|(group, _)| *group == Some(GroupState::Stable)), "{release}");
        assert!(seen.iter().any(|(_, state)| *state == Some(TransactionState::CompleteCommit)), "{release}");
        $cluster.network.run(130_000);
        let (group, transaction) = states($broker);
        assert!(group.is_none_or(|state| state == GroupState::Empty), "{release}: {group:?}");
        let is_idle = matches!(
            transaction,
            Some(
                TransactionState::Empty | TransactionState::CompleteCommit | TransactionState::CompleteAbort
            )
        );
        assert!(is_idle, "{release}: {transaction:?}");
    };
}

#[test]
fn coordinators_with_zookeeper_survive_any_sequence_of_requests() {
    for release in ["2.3.0", "2.8"] {
        let mut cluster = with_zookeeper(release);
        send_any_requests!(cluster, cluster.broker(1).expect("broker 1 runs"));
    }
}

#[test]
fn coordinators_with_kraft_survive_any_sequence_of_requests() {
    for release in ["3.9", "4.4"] {
        let mut cluster = with_kraft(release);
        send_any_requests!(cluster, cluster.broker(1));
    }
}
