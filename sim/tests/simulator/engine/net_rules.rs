//! Tests of `simulator::engine::net::rules`.

use kafka::ids::NodeId;
use kafka::messages::ApiKey;
use kafka::node::Channel;
use kafka::time::Micros;
use simulator::base::facts::{MessageFate, MessageMatch, Side};
use simulator::engine::net::rules::{MessageRules, Verdict};

#[test]
fn the_first_rule_that_matches_decides_until_its_count_is_used_up() {
    let any = MessageMatch { api: None, side: Side::Request, from: None, to: None, count: None };
    let fetches = MessageMatch { api: Some(ApiKey::Fetch), count: Some(2), ..any.clone() };
    let to_two = MessageMatch { to: Some(NodeId(2)), ..any.clone() };
    let mut rules = MessageRules::default();
    let judge =
        |rules: &mut MessageRules, api, side, to| rules.judge(Some(api), Channel::Data, side, NodeId(1), to);
    let hold = rules.add(fetches, MessageFate::Hold);
    rules.add(to_two, MessageFate::Drop);
    let (two, three) = (NodeId(2), NodeId(3));
    assert_eq!(judge(&mut rules, ApiKey::Fetch, Side::Request, two), Verdict::Hold(hold));
    assert_eq!(judge(&mut rules, ApiKey::Fetch, Side::Response, two), Verdict::Send);
    assert_eq!(judge(&mut rules, ApiKey::Produce, Side::Request, two), Verdict::Lose);
    assert_eq!(judge(&mut rules, ApiKey::Fetch, Side::Request, three), Verdict::Hold(hold));
    assert_eq!(
        judge(&mut rules, ApiKey::Fetch, Side::Request, three),
        Verdict::Send,
        "the rule's count of two is used up"
    );
    assert_eq!(judge(&mut rules, ApiKey::Fetch, Side::Request, two), Verdict::Lose, "the next rule applies");
    rules.remove(hold);
    assert!(rules.has_applied(hold), "a rule that has been removed has still had its effect");
    rules.add(any, MessageFate::Delay(Micros(5)));
    assert_eq!(judge(&mut rules, ApiKey::Fetch, Side::Request, three), Verdict::Late(Micros(5)));
}
