//! Compares share groups with *share cases*: what one real broker answered and stored, request by request, for raw
//! requests or for the calls of a share consumer.
//!
//! A case is a JSON object with the settings of its group and with `steps`. Each step has an action (`do`), and what
//! Kafka did: its `answer`, the batches `written` to `__share_group_state`, and the `start` offset in that write.

mod bench;
mod case;

use super::nulls::without_nulls;
use super::share_cases::case::{Action, RecordedShareCase, Step};
use crate::input::parse::not_json;
use bench::Bench;
use kafka::messages::ApiKey;
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::json;
use simulator::language::check::eras;
use simulator::language::syntax::problem::Problem;
use simulator::language::syntax::source::{Path, Positions, Source};
use std::sync::Arc;

pub(crate) struct ShareCase {
    source: Arc<Source>,
    case: RecordedShareCase,
}

impl ShareCase {
    pub fn is_in(source: &Source) -> bool {
        #[derive(Deserialize)]
        struct Head {
            #[serde(rename = "deliveryLimit")]
            limit: Option<IgnoredAny>,
        }
        serde_json::from_str::<Head>(&source.text).is_ok_and(|head| head.limit.is_some())
    }

    pub fn parse(source: Arc<Source>) -> Result<ShareCase, Problem> {
        let case: RecordedShareCase =
            serde_json::from_str(&source.text).map_err(|error| not_json(&source, &error))?;
        let parsed = ShareCase { source, case };
        let at_release = |problem| parsed.locate(problem, &Path::default().key("kafka"));
        if ApiKey::ShareFetch
            .newest_version(eras::read(&parsed.case.kafka).map_err(at_release)?.release)
            .is_none()
        {
            return Err(at_release(Problem::new("a share case needs Kafka 4.1 or later")));
        }
        if parsed.case.steps.iter().all(|step| step.answer.is_none() && step.written.is_empty()) {
            return Err(Problem::new(format!(
                "{} has no step with an `answer` or `written` to compare",
                parsed.source.name
            )));
        }
        Ok(parsed)
    }

    fn locate(&self, problem: Problem, path: &Path) -> Problem {
        problem.at(&self.source, Positions::of(&self.source.text).find(path))
    }

    /// Plays the case up to its first difference. Returns the result in words, and whether there is no difference.
    pub fn compare(&self) -> Result<(String, bool), Problem> {
        let RecordedShareCase { case, kafka, steps, .. } = &self.case;
        let mut bench = Bench::new(&self.case)
            .map_err(|what| self.locate(Problem::new(what), &Path::default().key("case")))?;
        for (index, step) in steps.iter().enumerate() {
            let has_short_locks = matches!(steps.get(index + 1), Some(Step { action: Action::LocksEnd, .. }));
            let at_step = |what| self.locate(Problem::new(what), &Path::default().key("steps").index(index));
            let answer = bench.play(&step.action, has_short_locks).map_err(at_step)?;
            let (written, start) = bench.take_written();
            let own = [json!(answer), json!(written), json!(start.filter(|_| step.start.is_some()))];
            let recorded = [
                ("answer", json!(step.answer)),
                ("written", json!(step.written)),
                ("start", json!(step.start)),
            ];
            let recorded = recorded.map(|(key, value)| (key, without_nulls(value)));
            if let Some(((key, recorded), own)) =
                recorded.into_iter().zip(own.map(without_nulls)).find(|((_, recorded), own)| recorded != own)
            {
                return Ok((
                    format!(
                        "{case} (Kafka {kafka}): `{key}` differs at step {}\n  Kafka: {recorded}\n  Trial: {own}",
                        index + 1
                    ),
                    false,
                ));
            }
        }
        Ok((format!("{case} (Kafka {kafka}): all {} steps are equal", steps.len()), true))
    }
}
