//! The key `refused` next to an admin step: the error with which Kafka must refuse the step's command.

use super::{Kind, Sentence, Step};

/// The steps of the kind [`Kind::Operator`] that send no admin command.
const WITHOUT_COMMAND: [&str; 3] = ["rolling_restart", "prepare_transaction", "service"];

/// An admin step that Kafka must refuse.
#[derive(Clone, PartialEq, Debug)]
pub struct Refused {
    /// The step that sends the command.
    pub step: Step,
    /// The name of the error. In a release for which it has none, the command must succeed.
    pub error: Sentence,
}

impl Step {
    /// Returns whether the step with this keyword sends an admin command, which Kafka can refuse.
    pub(crate) fn can_be_refused(keyword: &str) -> bool {
        Step::ROWS.contains(&(keyword, Kind::Operator)) && !WITHOUT_COMMAND.contains(&keyword)
    }

    /// Returns this step with the expectation that Kafka refuses it. An argument that has its own key `refused` gets
    /// the error there, so that both ways to write it give the same step.
    pub(crate) fn refused_with(mut self, error: Sentence) -> Result<Step, String> {
        const TWICE: &str = "`refused` appears twice: inside the step and next to it";
        if !Step::can_be_refused(self.verb()) {
            let keyword = self.verb();
            return Err(format!(
                "`refused` is only for steps that send an admin command, and `{keyword}` sends none"
            ));
        }
        let own = match &mut self {
            Step::CreateTopic(step) => &mut step.refused,
            Step::DeleteTopic(step) => &mut step.refused,
            Step::DeleteRecords(step) => &mut step.refused,
            Step::SetBroker(step) => &mut step.refused,
            Step::SetFeature(step) => &mut step.refused,
            Step::MoveReplica(step) => &mut step.refused,
            Step::AddVoter(step) | Step::RemoveVoter(step) => &mut step.refused,
            Step::AddPartitions(step) if step.refused.is_some() => return Err(TWICE.to_owned()),
            _ => return Ok(Step::Refused(Box::new(Refused { step: self, error }))),
        };
        match own.replace(error) {
            Some(_) => Err(TWICE.to_owned()),
            None => Ok(self),
        }
    }
}
