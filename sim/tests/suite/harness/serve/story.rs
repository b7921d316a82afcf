//! Tests `GET /story` and `GET /view`.

use super::resets::producer_id;
use super::support::{Server, string};
use super::{CREATE_ORDERS, join};
use std::io::Write;

/// Returns the story with each sequence of spaces and line breaks as one space.
fn story(server: &Server) -> String {
    server.text("/story").split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn the_story_has_the_elections_losses_and_errors_and_only_counts_the_traffic() {
    for era in ["2.8", "4.4"] {
        let server = Server::start(&["--era", era]);
        server.steps(CREATE_ORDERS);
        let mut client = server.client(0, "shop");
        (0..20).for_each(|offset| assert_eq!(client.produce("orders", -1, "secret"), Some((0, offset))));
        server.steps(r#"[{"hold": {"api": "Fetch", "to": "broker-0", "response": true}}]"#);
        (20..22).for_each(|offset| assert_eq!(client.produce("orders", 1, "secret"), Some((0, offset))));
        server.steps(r#"[{"kill": "broker-0"}, {"skip": "60s"}, {"release": "all"}]"#);
        server.steps(r#"[{"restart": "broker-0"}, {"skip": "10s"}]"#);
        let mut client = server.client(0, "shop");
        (0..3).for_each(|_| assert_eq!(client.produce("orders", -1, "secret"), Some((6, -1))));
        let story = story(&server);
        for part in [
            "creates topic orders with ISRs of size 3",
            "write 2 records to orders",
            "epoch 1, ISR {0,1,2} → {1,2}",
            "orders-0: TRUNCATES its log 22 → 20: drops offsets 20 to 21",
            "answers Produce from client:shop with NOT_LEADER_OR_FOLLOWER (and 2 similar events",
            server.get("/verdict")["summary"][0].as_str().unwrap(),
        ] {
            assert!(story.contains(part), "{part}: {story}");
        }
        assert!(!story.contains("secret"), "{story}");
    }
}

#[test]
fn the_story_escapes_names_and_summarizes_the_offsets_topic() {
    let server = Server::start(&["--brokers", "1", "--set", "group.initial.rebalance.delay.ms=0"]);
    let _open = join(&server, "a\x1b[2Jb");
    server.steps(r#"[{"kill": "broker-0"}, {"skip": "15s"}, {"restart": "broker-0"}, {"skip": "5s"}]"#);
    let story = story(&server);
    assert!(story.contains(r"group a\u001b[2Jb: generation 1 starts") && !story.contains('\x1b'), "{story}");
    assert!(story.contains("(50 partitions)") && story.matches("__consumer_offsets").count() < 6, "{story}");
}

#[test]
fn the_story_does_not_grow_with_the_number_of_topics_and_transactional_ids() {
    let server = Server::start(&["--brokers", "2"]);
    let names = (0..10).flat_map(|n| [format!("own-{n}"), format!("app-{n}-changelog")]);
    let create =
        |topic| serde_json::json!({"create_topic": {"topic": topic, "assignment": [[0, 1], [1, 0]]}});
    server.steps(&serde_json::Value::from_iter(names.map(create)).to_string());
    server.steps(r#"[{"skip": "1s"}]"#);
    let mut client = server.client(0, "shop");
    for topic in ["app-0-changelog", "app-1-changelog", "own-0"] {
        assert_eq!(client.produce(topic, -1, "a"), Some((0, 0)));
    }
    server.steps(r#"[{"kill": "broker-1"}, {"skip": "15s"}]"#);
    let text = story(&server);
    assert!(text.contains("write 3 records to own-0 and 2 other topics"), "{text}");
    assert_eq!(
        (text.matches("leader broker-1 →").count(), text.matches(": ISR {").count()),
        (7, 2),
        "{text}"
    );

    let server = Server::start(&["--brokers", "1"]);
    for id in ["a", "b", "c", "a"] {
        producer_id(&server, Some(id));
    }
    let text = story(&server);
    assert_eq!(text.matches("is assigned producer id").count(), 1, "{text}");
    assert!(
        text.contains("id a: is assigned producer id 0, epoch 1") && text.contains("register "),
        "{text}"
    );
}

#[test]
fn only_a_step_loses_a_response() {
    let server = Server::start(&["--brokers", "1", "--set", "group.initial.rebalance.delay.ms=0"]);
    let _first = join(&server, "g");
    // The JoinGroup request of a second member waits for the first member, until the rebalance times out. A further
    // request keeps the broker's end of the connection open after the response.
    let mut client = server.client(0, "gone");
    let protocols = [&[0, 0, 0, 1], &string("any")[..], &[0; 4]].concat();
    let timeout = 30_000i32.to_be_bytes().to_vec();
    let request = [string("g"), timeout, string(""), string("test"), protocols].concat();
    (0..2).for_each(|_| client.send(11, 0, &request));
    server.steps(r#"[{"run_until": {"group": {"of": "g", "members": 2}}}]"#);
    client.stream.write_all(&[255; 4]).unwrap();
    assert!(client.receive().is_none());
    server.steps(r#"[{"skip": "1m"}]"#);
    let story = story(&server);
    assert!(story.contains("to client:gone arrives after its connection was closed"), "{story}");
    assert!(!story.contains("LOST"), "{story}");
}

#[test]
fn sasl_and_missing_apis_are_explained_once() {
    let server = Server::start(&["--brokers", "1"]);
    for _ in 0..2 {
        let illegal_sasl_state = [0, 34, 0, 0, 0, 0];
        assert_eq!(server.client(0, "shop").call(17, 1, &string("PLAIN")).unwrap()[..], illegal_sasl_state);
        assert!(server.client(0, "shop").call(63, 0, &[]).is_none());
    }
    let story = story(&server);
    for part in ["`shop` uses SASL_PLAINTEXT, but the brokers use PLAINTEXT", "BrokerHeartbeat"] {
        assert_eq!(story.matches(part).count(), 1, "{story}");
    }
}

#[test]
fn the_page_shows_real_clients_and_says_when_it_is_incomplete() {
    const INCOMPLETE: &str = "cover only the first";
    let server = Server::start(&["--era", "2.8"]);
    server.steps(CREATE_ORDERS);
    assert_eq!(server.client(0, "shop").produce("orders", -1, "first"), Some((0, 0)));
    let page = server.text("/view");
    assert!(page.starts_with("<!doctype html>") && page.contains(r#""name":"client:shop""#));
    assert!(page.contains("write 1 record to orders") && !page.contains(INCOMPLETE));
    server.steps(r#"[{"skip": "11m"}, {"say": "too late"}]"#);
    let page = server.text("/view");
    assert!(
        page.contains("write 1 record to orders") && page.contains(INCOMPLETE) && !page.contains("too late")
    );
}
