//! Creates an internal topic in ZooKeeper, in the same way as the admin tool (`KafkaApis.createInternalTopic`).
//!
//! Kafka responds to the FindCoordinator request that triggers the creation after ZooKeeper has stored the topic. This
//! broker responds immediately.

use crate::admin::create_topic::CreateTopic;
use crate::admin::tool::Next;
use crate::broker::control_plane::zk::ZooKeeperControl;
use crate::broker::data_plane::DataPlane;
use crate::broker::groups::InternalTopic;
use crate::messages::zookeeper::ZkError;
use crate::node::Env;
use crate::zookeeper::session::{Outcome, SessionUser, Ticket};

/// The creation of an internal topic that is in progress.
#[derive(Clone, Debug)]
pub(super) struct TopicCreation {
    pub ticket: Ticket,
    topic: CreateTopic,
}

impl ZooKeeperControl {
    /// Starts creating an internal topic, unless a creation is in progress or too few brokers are live.
    pub(super) fn create_internal_topic(
        &mut self,
        which: InternalTopic,
        data: &mut DataPlane,
        env: &mut Env<'_>,
    ) {
        if self.creating_offsets.is_none()
            && let Some((topic, placement, settings)) = data.internal_topic(which)
        {
            let topic = CreateTopic::new(topic, placement, settings);
            self.continue_creating(topic, Vec::new(), data, env);
        }
    }

    /// Handles a ZooKeeper response while the broker is creating an internal topic. A failed creation is not retried
    /// here. The next FindCoordinator request starts a new attempt, unless another broker has created the topic.
    pub(super) fn on_offsets_topic_outcome(
        &mut self,
        outcome: Outcome,
        data: &mut DataPlane,
        env: &mut Env<'_>,
    ) {
        let Some(creating) = self.creating_offsets.take() else { return };
        if !outcome.contains(&Err(ZkError::SessionExpired)) {
            self.continue_creating(creating.topic, outcome, data, env);
        }
    }

    fn continue_creating(
        &mut self,
        mut topic: CreateTopic,
        outcome: Outcome,
        data: &mut DataPlane,
        env: &mut Env<'_>,
    ) {
        if let Ok(Next::Ask(ops)) = topic.proceed(outcome, &data.era, env.entropy) {
            let ticket = self.session.submit(SessionUser::Broker, ops, env);
            self.creating_offsets = Some(Box::new(TopicCreation { ticket, topic }));
        }
    }
}
