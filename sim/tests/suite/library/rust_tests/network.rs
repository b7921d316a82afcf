//! Tests the typed faults of the network.

use super::{assert_fails, failure, orders};
use std::time::Duration;
use trial::Cluster;
use trial::library::{CutKind, Host, Listener};

const SECOND: Duration = Duration::from_secs(1);

/// Returns the time until a new record is acknowledged. `meanwhile` runs after its `send`.
fn time_to_write(cluster: &mut Cluster, value: &str, meanwhile: impl FnOnce(&mut Cluster)) -> Duration {
    let began = cluster.now().time();
    let record = cluster.produce("orders-0", value);
    meanwhile(cluster);
    cluster.run_until_within(100 * SECOND, |now| now.is_acked(record));
    cluster.now().time() - began
}

#[test]
fn the_kind_of_a_cut_decides_how_long_a_write_waits_after_the_heal() {
    for (kind, seconds) in
        [(CutKind::Silent, 26), (CutKind::Unreachable, 26), (CutKind::Reset, 14), (CutKind::Proxy, 14)]
    {
        orders().check(|cluster| {
            time_to_write(cluster, "m1", |_| {});
            cluster.cut_with("producer-1", "broker-0", kind);
            let time = time_to_write(cluster, "m2", |cluster| {
                cluster.run_for(14 * SECOND);
                cluster.heal("producer-1", "broker-0");
            });
            assert!((seconds..=seconds + 1).contains(&time.as_secs()), "{kind:?}: {time:?}");
        });
    }
}

#[test]
fn a_cut_of_one_direction_lets_the_request_through_and_not_its_response() {
    orders().check(|cluster| {
        time_to_write(cluster, "m1", |_| {});
        cluster.cut_one_way("broker-0", "producer-1");
        time_to_write(cluster, "m2", |cluster| {
            cluster.run_for(2 * SECOND);
            assert_eq!(
                (cluster.now().high_watermark("orders-0"), cluster.now().is_acked("m2")),
                (Some(2), false)
            );
            cluster.heal("broker-0", "producer-1");
        });
    });
}

#[test]
fn a_blocked_listener_and_a_loss_delay_a_write_until_they_end() {
    orders().check(|cluster| {
        time_to_write(cluster, "m1", |_| {});
        cluster.cut_listener("producer-1", "broker-0", Listener::Clients);
        let blocked = time_to_write(cluster, "m2", |cluster| {
            cluster.run_for(4 * SECOND);
            cluster.heal("producer-1", "broker-0");
        });
        cluster.lose_packets("producer-1", "broker-0", "100%");
        let lost = time_to_write(cluster, "m3", |cluster| {
            cluster.run_for(4 * SECOND);
            cluster.lose_packets("producer-1", "broker-0", "0%");
        });
        assert_eq!((blocked.as_secs(), lost.as_secs()), (6, 6));
    });
    assert_fails(orders(), &["`half` is not a share"], |cluster| {
        cluster.lose_packets("broker-0", "broker-1", "half")
    });
}

/// Returns the time for the first write after a restart of the only replica.
fn write_after(host: Host, restart: impl Fn(&mut Cluster)) -> u64 {
    let mut time = Duration::ZERO;
    let check = trial::cluster().era("4.4").topic_with_assignment("orders", &[&[0]]);
    check.advertise(Listener::Clients, host).dns_delay(40 * SECOND).check(|cluster| {
        time_to_write(cluster, "m1", |_| {});
        cluster.stop("broker-0");
        restart(cluster);
        time = time_to_write(cluster, "m2", |_| {});
    });
    time.as_secs()
}

#[test]
fn only_a_name_makes_a_client_wait_for_dns() {
    let moved = |cluster: &mut Cluster| cluster.restart_at_new_address("broker-0", Duration::ZERO);
    assert!(write_after(Host::Name, moved) >= 40);
    assert!(write_after(Host::Stable, moved) < 15);
    assert!(write_after(Host::Stable, |cluster| cluster.restart_ready_after("broker-0", 20 * SECOND)) >= 20);
}

#[test]
fn a_broker_can_take_the_address_of_another() {
    let time = write_after(Host::Name, |cluster| {
        cluster.stop("broker-1");
        cluster.restart_at_address_of("broker-0", "broker-1");
    });
    assert!(time >= 40, "{time}");
}

#[test]
fn a_new_connection_waits_for_the_end_of_an_outage_of_dns() {
    orders().client("producer-1", &[("bootstrap.servers", "broker-1")]).check(|cluster| {
        time_to_write(cluster, "m1", |_| {});
        cluster.run_for(31 * SECOND);
        cluster.dns_outage(20 * SECOND);
        cluster.step(r#"{"reset": {"between": ["producer-1", "broker-0"]}}"#);
        assert!(time_to_write(cluster, "m2", |_| {}) >= 20 * SECOND);
    });
}

#[test]
fn the_random_faults_include_those_of_the_network_and_end_in_time() {
    let mut missing = vec![r#""address": "new""#, r#""ready_after""#, r#""dns_outage""#, r#""loss""#];
    for seed in 0..20 {
        // Only a failed test saves its steps.
        let check = orders().set("min.insync.replicas", "2").seeds(seed..seed + 1).shrink(0);
        let (finding, _folder) = failure(check, |cluster| {
            cluster.random_faults(100 * SECOND);
            time_to_write(cluster, "m1", |_| {});
            panic!("the cluster has recovered");
        });
        assert!(finding.to_string().contains("the cluster has recovered"), "{finding}");
        let steps = std::fs::read_to_string(&finding.files[0]).expect("the file exists");
        missing.retain(|key| !steps.contains(key));
        if missing.is_empty() {
            return;
        }
    }
    panic!("no random fault has {missing:?}");
}
