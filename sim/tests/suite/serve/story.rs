//! Tests `GET /story` and `GET /view`.

use super::support::Server;
use super::{CREATE_ORDERS, join};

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
