//! Tests of the consumer groups of generated plans.

use kafka::era::Era;
use simulator::language::grammar::step::Step;
use simulator::trials::profile::Profile;
use simulator::trials::trial::Question;

#[test]
fn no_plan_closes_a_member_that_would_commit_unprocessed_records() {
    let question = Question::new(Era::parse("4.4").unwrap(), Profile::Groups);
    let mut closed = 0;
    for seed in 1..=500 {
        let plan = question.plan(seed).0.scenario;
        for step in &plan.steps {
            let Step::Close(names) = step else { continue };
            for name in &names.0 {
                let spec = plan.cluster.clients.get(name).unwrap();
                if spec.processing.is_some() {
                    closed += 1;
                    assert_eq!(
                        spec.settings.get("enable.auto.commit").unwrap().0,
                        "false",
                        "seed {seed}: {name}"
                    );
                }
            }
        }
    }
    assert!(closed > 0);
}
