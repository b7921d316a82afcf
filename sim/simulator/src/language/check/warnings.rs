//! Warnings about a scenario file that is valid and can run, but that its author should update.

use super::effects::{ONLY_A_WARNING, first_step_without_effect};
use super::eras::has_quorum;
use super::valid::ValidScenario;
use kafka::rules::Rule;
use kafka::rules::leader::isr_writer::IsrWriter;

impl ValidScenario {
    /// Returns warnings for the author of a scenario file. There are these kinds:
    ///
    /// - The reader of the file has left a note.
    /// - A scenario step cannot have an effect.
    /// - The file overrides a release-specific Kafka behaviour, but the override cannot have an effect.
    pub fn warnings(&self) -> Vec<String> {
        let note = self.parsed.remarks.note.clone().filter(|_| !self.is_changed);
        note.into_iter().chain(self.step_without_effect()).chain(self.ignored_rule()).collect()
    }

    fn step_without_effect(&self) -> Option<String> {
        // Do not warn about steps without effect in a scenario that a program generated. Such a scenario is recognised
        // by its empty source text.
        if self.parsed.source.text.is_empty() {
            return None;
        }
        let (path, mut problem) = first_step_without_effect(self.scenario(), &self.names, &self.eras)?;
        problem.help = vec![ONLY_A_WARNING.to_owned()];
        Some(format!("warning: {}", self.place((path, problem))))
    }

    fn ignored_rule(&self) -> Option<String> {
        let eras = self.asked.as_ref().map_or(&self.eras[..], std::slice::from_ref);
        let era = eras
            .iter()
            .find(|era| has_quorum(self.scenario(), era) && era.rules.isr_writer != IsrWriter::WITH_KRAFT)?;
        Some(format!(
            "warning: {file}: the behaviour override {rule}={value} has no effect in Kafka {era}: \
             with KRaft, leaders always send ISR changes to the controller",
            file = self.parsed.source.name,
            rule = IsrWriter::NAME,
            value = era.rules.isr_writer
        ))
    }
}
