//! Tests the steps that move leaders, lose a broker, close idle connections, and give an error to a part of a request.

use super::CREATE_ORDERS;
use super::support::Server;

const NOT_LEADER_OR_FOLLOWER: i16 = 6;
const KAFKA_STORAGE_ERROR: i16 = 56;

#[test]
fn leaders_move_to_the_next_replica_in_every_kind_of_cluster() {
    for era in ["2.0", "2.8", "4.4"] {
        let server = Server::start(&["--era", era]);
        server.steps(CREATE_ORDERS);
        server.steps(r#"[{"move_leaders": "orders"}, {"skip": "1s"}]"#);
        assert_eq!(server.client(0, "shop").produce("orders", -1, "a").unwrap().0, NOT_LEADER_OR_FOLLOWER);
        assert_eq!(server.client(1, "shop").produce("orders", -1, "b"), Some((0, 0)), "{era}");
    }
}

#[test]
fn the_cluster_serves_without_a_lost_broker() {
    let server = Server::start(&[]);
    server.steps(CREATE_ORDERS);
    server.steps(r#"[{"lose_broker": "leader of orders-0"}, {"skip": "15s"}]"#);
    assert_eq!(server.client(1, "shop").produce("orders", -1, "a"), Some((0, 0)));
}

#[test]
fn only_idle_connections_are_closed() {
    let server = Server::start(&[]);
    server.steps(CREATE_ORDERS);
    let mut client = server.client(0, "shop");
    assert_eq!(client.produce("orders", -1, "a"), Some((0, 0)));
    server.steps(r#"[{"close_idle": "1h", "allow_no_effect": true}]"#);
    assert_eq!(client.produce("orders", -1, "b"), Some((0, 1)));
    server.steps(r#"[{"run_for": "20ms"}, {"close_idle": "10ms"}]"#);
    assert!(client.receive().is_none());
}

#[test]
fn an_error_hits_only_its_partition_and_ends_after_its_time() {
    let server = Server::start(&[]);
    server.steps(CREATE_ORDERS);
    let mut client = server.client(0, "shop");
    let respond = |partition| {
        server.steps(&format!(
            r#"[{{"respond": {{"api": "Produce", "error": "KAFKA_STORAGE_ERROR", "partition": {partition}, "for": "1m"}}}}]"#
        ))
    };
    respond(1);
    assert_eq!(client.produce("orders", -1, "a"), Some((0, 0)));
    respond(0);
    assert_eq!(client.produce("orders", -1, "b").unwrap().0, KAFKA_STORAGE_ERROR);
    assert_eq!(client.produce("orders", -1, "b").unwrap().0, KAFKA_STORAGE_ERROR);
    server.steps(r#"[{"skip": "61s"}]"#);
    assert_eq!(client.produce("orders", -1, "b"), Some((0, 1)));
}
