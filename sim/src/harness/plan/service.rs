//! The `service` step of a scenario, with its values parsed and its defaults applied.

use super::strictness::Strictness;
use kafka::ids::Topic;
use kafka::time::Micros;
use simulator::observers::checkers::external::RecordId;
use simulator::scenarios::step::{Kind, Step};
use simulator::scenarios::validate::ValidScenario;
use simulator::scenarios::verbs::service::Expectation;

/// How the user's command is run.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum Role {
    /// The command runs once and ends by itself.
    Test,
    /// This many copies run. Faults can hit them, and one that ends is started again.
    Service { instances: u16 },
}

/// The faults among the steps of a scenario.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum WrittenFaults {
    None,
    /// Each fault needs an instance, a client or a message, and has no effect if it finds none.
    Aimed,
    /// Some fault hits the cluster itself.
    OfCluster,
}

impl WrittenFaults {
    fn of(steps: &[Step]) -> WrittenFaults {
        use Step::{Delay, Drop, Evict, FenceProducer, Hold, Release, Respond, Service, TimeOutTransaction};
        let mut faults = WrittenFaults::None;
        for step in steps.iter().map(Step::bare) {
            match step {
                Service(_) | Release(_) => {}
                Respond(_) | Hold(_) | Drop(_) | Delay(_) => faults = WrittenFaults::Aimed,
                Evict(_) | FenceProducer(_) | TimeOutTransaction(_) => faults = WrittenFaults::Aimed,
                _ if step.is_of_service() => faults = WrittenFaults::Aimed,
                _ if matches!(step.kind(), Kind::Fault | Kind::Trigger) => return WrittenFaults::OfCluster,
                _ => {}
            }
        }
        faults
    }
}

/// The user's command, its input, and the guarantees for its output.
#[derive(Clone, Debug)]
pub(crate) struct ServicePlan {
    pub role: Role,
    /// The topics to which Trial writes records.
    pub fed: Vec<Topic>,
    /// How long those records are written.
    pub span: Micros,
    pub expectations: Vec<Expectation>,
    pub record_id: RecordId,
    /// The time that the service has to connect, and to catch up after the faults.
    pub catch_up: Micros,
    /// Whether the user has set `catch_up`. Otherwise a service that is slow, but not stuck, gets more time.
    pub has_deadline: bool,
    /// The time for which the service may show no progress before Trial stops waiting for it.
    pub patience: Micros,
    pub strictness: Strictness,
    pub written_faults: WrittenFaults,
}

impl ServicePlan {
    /// Returns `None` for a scenario without a `service` step.
    pub fn of(ready: &ValidScenario) -> Option<ServicePlan> {
        let step = ready.scenario().service()?;
        let plan = ServicePlan {
            role: if step.is_test() {
                Role::Test
            } else {
                Role::Service { instances: step.instances.unwrap_or(1) }
            },
            fed: step.fed().collect(),
            span: step.span(),
            expectations: step.expectations().collect(),
            record_id: step.record_id(),
            catch_up: step.catch_up(),
            has_deadline: step.catch_up.is_some(),
            patience: step.patience(),
            strictness: Strictness::read(&step.fail_on.0).expect("a setup has checked `fail_on`"),
            written_faults: WrittenFaults::of(&ready.scenario().steps),
        };
        assert_eq!(plan.expectations.len(), step.expect.0.len(), "validation has read every expectation");
        Some(plan)
    }

    pub fn is_test(&self) -> bool {
        self.role == Role::Test
    }

    pub fn is_fed(&self) -> bool {
        !self.fed.is_empty()
    }

    /// Returns the expectations that compare the output with that of a run without faults.
    pub fn needing_baseline(&self) -> impl Iterator<Item = &Expectation> {
        self.expectations.iter().filter(|expectation| expectation.guarantee.needs_baseline())
    }

    /// Returns the topics that the service reads, in the order of their names.
    pub fn inputs(&self) -> Vec<Topic> {
        let mut inputs = self.fed.clone();
        inputs.extend(self.expectations.iter().map(|expectation| expectation.input));
        inputs.sort_unstable();
        inputs.dedup();
        inputs
    }

    /// Returns the output topics of each expectation in turn.
    pub fn outputs(&self) -> impl Iterator<Item = Topic> {
        self.expectations.iter().flat_map(|expectation| expectation.outputs.iter().copied())
    }

    /// Returns the expectations of a fed service whose input is neither fed nor the output of another one.
    pub fn without_input(&self) -> impl Iterator<Item = &Expectation> {
        let is_written = |topic| self.fed.contains(&topic) || self.outputs().any(|output| output == topic);
        self.expectations.iter().filter(move |expectation| self.is_fed() && !is_written(expectation.input))
    }
}
