//! The `service` step of a scenario, with its values parsed and its defaults applied.

use kafka::ids::Topic;
use kafka::time::Micros;
use simulator::observers::checkers::external::RecordId;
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
    /// The time for which the service may show no progress before Trial stops waiting for it.
    pub patience: Micros,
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
            patience: step.patience(),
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
