//! Tests of the request quota, which needs thread times from the simulator.

use super::{Cluster, Process};
use crate::common::znode::ZnodeData;
use crate::ids::{ConnectionId, NodeId};
use crate::messages::metadata::MetadataRequest;
use crate::node::{Effect, Input, Node, ReplyTo};
use crate::testing::TestEnv;
use crate::time::{Micros, Time};
use std::sync::Arc;

const CLIENT: NodeId = NodeId(9);
const CONNECTION: ConnectionId = ConnectionId(1000);

/// Sets a default `request_percentage` of 1, and lets a client send a request that takes 103 ms of thread time. Its
/// next request follows the response at once. Returns the milliseconds after which each response is sent.
fn response_times(release: &str) -> Vec<u64> {
    let mut cluster = Cluster::of(release);
    let quota = [("request_percentage".to_owned(), "1".to_owned())];
    cluster.create_znode("/config/clients/<default>", ZnodeData::Config(Arc::new(quota.into())), false);
    let change = ZnodeData::ConfigChange("clients/<default>".into());
    cluster.create_znode("/config/changes/config_change_", change, true);
    cluster.run(100);
    let start = cluster.now;
    let Some(Process::Broker(mut broker)) = cluster.nodes[1].take() else { panic!("broker 1 runs") };
    let env: &mut TestEnv = &mut cluster.envs[1];
    broker.set_client_ids(Arc::new([(CLIENT, "application".into())].into()));
    broker.record_request_time(CLIENT, Micros::from_millis(103), start);
    let (mut times, mut requests, mut now): (_, _, Time) = (Vec::new(), 0, start);
    while times.len() < 2 {
        let input = if requests == times.len() {
            requests += 1;
            let reply_to = ReplyTo { connection: CONNECTION, ordinal: requests as u32 };
            Input::Request { reply_to, from: CLIENT, version: 1, request: MetadataRequest::of(None).into() }
        } else {
            now = broker.muted_until(CONNECTION).expect("a request waits only for a throttle time");
            assert!(broker.deadline().is_some_and(|deadline| deadline <= now));
            Input::Wake
        };
        env.now = now;
        let responses =
            env.step(&mut *broker, input).into_iter().filter(|effect| matches!(effect, Effect::Reply { .. }));
        times.extend(responses.map(|_| now.since(start).millis()));
    }
    times
}

#[test]
fn the_request_quota_delays_the_response_or_the_next_request() {
    assert_eq!(response_times("0.10.2"), [0, 0]);
    assert_eq!(response_times("1.1"), [300, 300]);
    assert_eq!(response_times("2.0"), [0, 300]);
}
