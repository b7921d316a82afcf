//! Tests of `simulator::language::check::client_kinds`.

use simulator::language::check::names::ClientKind;

#[test]
fn the_keys_decide_before_the_name() {
    for (name, spec, expected) in [
        ("billing-app", r#"{"group.id": "g"}"#, Some(ClientKind::Consumer)),
        ("billing-app", r#"{"subscribe": "t"}"#, Some(ClientKind::Consumer)),
        ("consumer-facing", r#"{"acks": 1}"#, Some(ClientKind::Producer)),
        ("order-producer", r#"{"client.id": "x"}"#, Some(ClientKind::Producer)),
        ("billing-app", "{}", None),
        ("billing-app", r#"{"acks": 1, "group.id": "g"}"#, None),
        ("broker-7", r#"{"acks": 1}"#, None),
        ("consumers", r#"{"group.id": "g"}"#, None),
        ("producer-0", "{}", None),
        ("Billing", r#"{"acks": 1}"#, None),
    ] {
        let kind = ClientKind::of_client(name, &serde_json::from_str(spec).unwrap());
        assert_eq!(kind, expected, "{name}: {spec}");
    }
}
