//! Deletes a topic (`kafka-topics.sh --delete`: `TopicCommand`).
//!
//! 1. List the topics. The topic must exist, and must not be an internal topic.
//! 2. Create `/admin/delete_topics/<topic>`, which exists until the controller has handled it. The tool does not wait
//!    for that. It also succeeds if the topic is already marked for deletion.
//!
//! The controller decides whether the topic is deleted. The topic is not deleted if `delete.topic.enable=false`, which
//! is the default up to 0.11.
//!
//! Left out: `--if-exists`, and lists of topics. From 3.0 on Kafka's tool sends a request to a broker, which rejects it
//! if deletion is disabled, and waits for the deletion.

use super::tool::{Next, Step, children_of, failed, names, only, unexpected};
use crate::common::is_internal;
use crate::common::znode::{DELETE_TOPICS, TOPICS, ZnodeData};
use crate::era::{Era, Release};
use crate::ids::Topic;
use crate::messages::zookeeper::{Op, ZkError};
use crate::zookeeper::session::Outcome;

/// The state of a running command that deletes a topic.
#[derive(Clone, Debug)]
pub(super) struct DeleteTopic {
    topic: Topic,
    stage: Stage,
}

#[derive(Copy, Clone, Debug)]
enum Stage {
    Begin,
    AllTopics,
    Mark,
}

impl DeleteTopic {
    pub fn new(topic: Topic) -> DeleteTopic {
        DeleteTopic { topic, stage: Stage::Begin }
    }

    pub fn proceed(&mut self, outcome: Outcome, era: &Era) -> Step {
        let topic = self.topic.name();
        match self.stage {
            Stage::Begin => {
                self.stage = Stage::AllTopics;
                Ok(Next::Ask(vec![children_of(TOPICS.into())]))
            }
            Stage::AllTopics => {
                if !names(only(outcome)).iter().any(|name| name == topic) {
                    return Err(failed(unknown(topic, era)));
                }
                if is_internal(topic) {
                    return Err(failed(format!(
                        "Topic {topic} is a kafka internal topic and is not allowed to be marked for deletion."
                    )));
                }
                self.stage = Stage::Mark;
                Ok(mark(self.topic))
            }
            Stage::Mark => on_marked(self.topic, outcome),
        }
    }
}

/// Returns the operation that marks a topic for deletion.
pub(crate) fn mark(topic: Topic) -> Next {
    Next::Ask(vec![Op::create(format!("{DELETE_TOPICS}/{topic}").into(), ZnodeData::Empty)])
}

/// Handles the result of marking a topic for deletion ([`mark`]). A topic that was already marked is not an error.
pub(crate) fn on_marked(topic: Topic, outcome: Outcome) -> Step {
    match only(outcome) {
        Ok(_) | Err(ZkError::NodeExists) => Ok(Next::Done),
        Err(error) => Err(unexpected(error, &format!("{DELETE_TOPICS}/{topic}"))),
    }
}

/// Returns the release's `IllegalArgumentException` message for a topic that does not exist.
fn unknown(topic: &str, era: &Era) -> String {
    type Words = fn(&str) -> String;
    const WORDS: &[(Release, Words)] = &[
        (Release::FIRST, |topic| format!("Topic {topic} does not exist on ZK path zookeeper:2181")),
        (Release::new(2, 2, 0), |_| "Topics in [] does not exist".to_owned()),
        (Release::new(2, 4, 0), |topic| format!("Topic '{topic}' does not exist as expected")),
    ];
    era.release.look_up(WORDS).expect("the table has an entry for the first release")(topic)
}
