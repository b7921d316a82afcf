//! Tests of `simulator::trials::transactions`.

use kafka::era::Era;
use simulator::language::grammar::step::Step;
use simulator::trials::profile::Profile;
use simulator::trials::trial::Question;

#[test]
fn some_plans_of_clients_and_of_everything_have_transactions() {
    for (release, profile, expected) in [
        ("3.9", Profile::Clients, 10..40),
        ("3.9", Profile::Everything, 10..40),
        ("3.9", Profile::Elections, 0..1),
        ("0.10.2", Profile::Clients, 0..1),
    ] {
        let era = Era::parse(release).expect("a release");
        let plans = (1..=200).map(|seed| Question::new(era.clone(), profile).plan(seed).0.scenario);
        let with = plans.filter(|plan| plan.steps.iter().any(|step| matches!(step, Step::Begin(_))));
        assert!(expected.contains(&with.count()), "{release} {profile}");
    }
}
