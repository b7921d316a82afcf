//! Tests of `simulator::trials::transforms`.

use kafka::era::Era;
use simulator::language::grammar::step::Step;
use simulator::trials::profile::Profile;
use simulator::trials::trial::Question;

#[test]
fn only_some_transaction_plans_have_a_transform() {
    let era = Era::parse("2.4").expect("a release");
    let with = |profile| {
        let plans = (1..=200).map(|seed| Question::new(era.clone(), profile).plan(seed).0.scenario);
        plans.filter(|plan| plan.steps.iter().any(|step| matches!(step, Step::Transform(_)))).count()
    };
    assert!((35..=80).contains(&with(Profile::Transactions)));
    assert_eq!(with(Profile::Clients), 0);
}
