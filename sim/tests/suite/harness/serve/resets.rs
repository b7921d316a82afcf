//! Tests that a client that outlives a reset shares no identifier with a client of the next cluster.

use super::support::{Server, string, take_string};
use bytes::Buf;
use std::collections::BTreeSet;

/// Returns the producer id that the only broker assigns to a new producer.
pub fn producer_id(server: &Server, transactional_id: Option<&str>) -> i64 {
    let mut client = server.client(0, "shop");
    let id = transactional_id.map_or(vec![255; 2], string);
    loop {
        if transactional_id.is_some() {
            client.call(10, 1, &[&id[..], &[1]].concat()).unwrap();
        }
        let mut response =
            client.call(22, 0, &[&id[..], &60_000i32.to_be_bytes()].concat()).unwrap().slice(4..);
        if response.get_i16() == 0 {
            return response.get_i64();
        }
        server.steps(r#"[{"skip": "1s"}]"#);
    }
}

/// Returns the member id that the only broker assigns to a new member.
fn member_id(server: &Server) -> String {
    let mut client = server.client(0, "shop");
    let protocols = [&[0, 0, 0, 1], &string("any")[..], &[0; 4]].concat();
    let join =
        [string("g"), 30_000i32.to_be_bytes().to_vec(), string(""), string("test"), protocols].concat();
    loop {
        client.call(10, 0, &string("g")).unwrap();
        let mut joined = client.call(11, 0, &join).unwrap();
        if joined.get_i16() == 0 {
            let (_generation, _protocol) = (joined.get_i32(), take_string(&mut joined));
            return take_string(&mut joined);
        }
        server.steps(r#"[{"skip": "1s"}]"#);
    }
}

/// Creates a topic, and returns a Metadata v10 response for it. Only the topic id can differ between clusters.
fn metadata_with_topic_id(server: &Server) -> Vec<u8> {
    server.steps(r#"[{"create_topic": {"topic": "t", "assignment": [[0]]}}, {"skip": "1s"}]"#);
    let request = [&[0, 2][..], &[0; 16], b"\x02t\0", &[0; 4]].concat();
    server.client(0, "shop").call(3, 10, &request).unwrap().to_vec()
}

#[test]
fn producer_ids_member_ids_and_topic_ids_are_not_reused() {
    // In 2.8 a broker claims producer ids in ZooKeeper. In 3.2 the controller does so, and 4.4 uses KRaft.
    for era in ["2.8", "3.2", "4.4"] {
        let server =
            Server::start(&["--era", era, "--brokers", "1", "--set", "group.initial.rebalance.delay.ms=0"]);
        let (mut members, mut topics) = (BTreeSet::new(), BTreeSet::new());
        for first in [0, 1_000_000_000, 2_000_000_000] {
            assert!(topics.insert(metadata_with_topic_id(&server)), "{era}");
            assert_eq!([None, Some("bank")].map(|id| producer_id(&server, id)), [first, first + 1], "{era}");
            assert!(members.insert(member_id(&server)), "{era}");
            assert_eq!(server.post("/reset", "").0, 200);
        }
    }
}
