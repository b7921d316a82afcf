//! Tests of `simulator::language::grammar::words::role`.

use kafka::ids::TopicPartition;
use simulator::language::grammar::words::role::Role;

#[test]
fn roles_print_as_they_are_parsed() {
    let names = ["broker-1", "zookeeper", "controller", "billing-app", "rack EU-1"];
    for text in names.into_iter().chain([
        "leader of a-b-0",
        "other follower of a-b-0",
        "coordinator of G of h",
        "transaction coordinator of t",
    ]) {
        assert_eq!(Role::parse(text).unwrap().to_string(), text);
    }
    let near = Role::parse("leadr of orders-0").unwrap_err();
    assert!(near.contains("did you mean `leader of orders-0`?"), "{near}");
    for bad in ["", "broker", "broker-", "leader of orders", "leader", "-1", "a b-1", "rack ", "a, b"] {
        assert!(Role::parse(bad).is_err(), "{bad}");
    }
}

#[test]
fn a_list_is_written_as_it_is_read() {
    let text = r#"["rack a","leader of t-0","controller"]"#;
    let role: Role = serde_json::from_str(text).unwrap();
    let leader = Role::Leader(TopicPartition::new("t", 0));
    assert_eq!(role, Role::List(vec![Role::Rack("a".to_owned()), leader, Role::Controller]));
    assert_eq!(serde_json::from_str::<Role>(r#"[["rack a","leader of t-0"],"controller"]"#).unwrap(), role);
    assert_eq!(serde_json::to_string(&role).unwrap(), text);
    assert!(serde_json::from_str::<Role>("[]").is_err());
}
