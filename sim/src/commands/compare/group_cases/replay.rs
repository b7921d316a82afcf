//! Replays one case, and compares each response and the written records with the recorded ones.

use super::file::{Action, RecordedGroupCase, Step};
use super::play::Player;
use super::records::sort_neighbours;
use crate::commands::compare::nulls::without_nulls;
use crate::input::parse::not_json;
use kafka::era::Era;
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::Value;
use simulator::language::check::eras;
use simulator::language::syntax::problem::Problem;
use simulator::language::syntax::source::{Path, Positions, Source};
use std::sync::Arc;

/// A group case, and the file that has it.
pub(crate) struct GroupCase {
    source: Arc<Source>,
    era: Era,
    case: RecordedGroupCase,
}

impl GroupCase {
    /// Returns whether a file is a JSON object with the key `case`, which no other recording has.
    pub fn is_in(source: &Source) -> bool {
        #[derive(Deserialize)]
        struct Head {
            case: Option<IgnoredAny>,
        }
        serde_json::from_str::<Head>(&source.text).is_ok_and(|head| head.case.is_some())
    }

    /// Parses a group case.
    pub fn parse(source: Arc<Source>) -> Result<GroupCase, Problem> {
        let case: RecordedGroupCase =
            serde_json::from_str(&source.text).map_err(|error| not_json(&source, &error))?;
        let at_release = |problem: Problem| {
            problem.at(&source, Positions::of(&source.text).find(&Path::default().key("kafka")))
        };
        let era = eras::read(&case.kafka).map_err(at_release)?;
        if !era.rules.group_coordinator.is_new() {
            return Err(at_release(Problem::new("a group case needs Kafka 4.0 or later")));
        }
        if case.steps.iter().all(|step| step.answer.is_none() && step.records.is_empty()) {
            return Err(Problem::new(format!(
                "{} has no step with an `answer` or `records` to compare",
                source.name
            )));
        }
        Ok(GroupCase { source, era, case })
    }

    /// Replays the case. Returns the line that reports the result, and whether every step is equal.
    ///
    /// # Errors
    /// If a step names a topic that the case does not have, or has an invalid number.
    pub fn compare(&self) -> Result<(String, bool), Problem> {
        let (source, steps) = (&self.source, &self.case.steps);
        let place = |path: &Path| Positions::of(&source.text).find(path);
        let invalid = |path: &Path, what: String| Problem::new(what).at(source, place(path));
        let mut player = Player::new(&self.case, &self.era)
            .map_err(|what| invalid(&Path::default().key("topics"), what))?;
        for (index, step) in steps.iter().enumerate() {
            let path = Path::default().key("steps").index(index);
            let begins_matching =
                matches!(steps.get(index + 1), Some(Step { action: Action::RegexResolved {}, .. }));
            let (answer, mut records) =
                player.play(&step.action, begins_matching).map_err(|what| invalid(&path, what))?;
            let mut recorded: Vec<Value> =
                step.records.iter().map(|record| player.names.with_topic_names(record)).collect();
            sort_neighbours(&mut recorded);
            sort_neighbours(&mut records);
            let both = [
                ("answers", Value::from(step.answer.clone()), Value::from(answer)),
                ("writes", recorded.into(), records.into()),
            ];
            let both = both.map(|(verb, real, own)| (verb, without_nulls(real), without_nulls(own)));
            if let Some((verb, real, own)) = both.into_iter().find(|(_, real, own)| real != own) {
                let (line, _) = source.line_and_column(place(&path).start);
                let name = &source.name;
                return Ok((
                    format!(
                        "{name}:{line}: step {} differs\n  Kafka {verb} {real}\n  Trial {verb} {own}",
                        index + 1
                    ),
                    false,
                ));
            }
        }
        Ok((format!("{}: {} steps are equal to Kafka {}", source.name, steps.len(), self.era.release), true))
    }
}
