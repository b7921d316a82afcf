//! Whether a topic of a scenario can be missing, and whether the brokers then create it.

use crate::language::grammar::file::Scenario;
use crate::language::grammar::step::{Step, has_step};

pub(crate) const AUTO_CREATE_TOPICS: &str = "auto.create.topics.enable";

impl Scenario {
    /// Returns whether the settings for all brokers allow automatic topic creation.
    pub(crate) fn brokers_create_topics(&self) -> bool {
        let setting = self.cluster.settings.get(AUTO_CREATE_TOPICS);
        setting.is_none_or(|value| !value.0.trim().eq_ignore_ascii_case("false"))
    }

    /// Returns whether a declared topic is missing for some time, during which a client may create it.
    pub fn depends_on_topic_creation(&self) -> bool {
        let may_lack_topics =
            has_step(&self.steps, |step| matches!(step, Step::CreateTopic(_) | Step::DeleteTopic(_)));
        may_lack_topics && self.brokers_create_topics()
    }

    /// Switches off automatic topic creation on the brokers, if a topic can be missing.
    pub(crate) fn disable_topic_creation(&mut self) {
        if self.depends_on_topic_creation() {
            self.cluster.settings.replace(AUTO_CREATE_TOPICS, false);
        }
    }
}
