//! Validates the steps of a Rust test one at a time, so that together they form a valid scenario.
//!
//! The cost of a step does not depend on the number of earlier steps, except for the steps that narrate a lesson.

use super::deployments::Start;
use super::effects::{check_result_names, collect};
use super::eras::has_quorum;
use super::internal_topics::has_groups;
use super::names::{ClientKind, Names};
use super::settings::LaterSettings;
use super::size::{self, Size};
use super::steps::{self, picture, questions};
use super::valid::ValidScenario;
use super::{destinations, order, refusals, worlds};
use crate::language::grammar::step::{Sentence, Step};
use crate::language::syntax::problem::{Found, Problem};
use crate::language::syntax::source::Path;
use kafka::collections::SortedMap;
use kafka::group::OFFSETS_TOPIC;
use kafka::share::SHARE_STATE_TOPIC;
use std::collections::BTreeSet;

/// What the validation of a step must know about the earlier steps, beyond their names.
#[derive(Clone)]
pub(crate) struct StepValidator {
    size: Size,
    settings: LaterSettings,
    /// How each consumer has got its partitions so far.
    consumers: SortedMap<String, Partitions>,
}

/// The two ways in which a consumer gets partitions. Kafka allows only one of them for each consumer.
#[derive(Copy, Clone, PartialEq, Eq)]
enum Partitions {
    Assigned,
    Subscribed,
}

impl StepValidator {
    pub fn new(ready: &ValidScenario) -> StepValidator {
        let mut consumers = SortedMap::new();
        for client in &ready.names.clients {
            if client.spec.assign.is_some() {
                consumers.insert(client.name.clone(), Partitions::Assigned);
            } else if client.spec.subscribe.is_some() {
                consumers.insert(client.name.clone(), Partitions::Subscribed);
            }
        }
        let size = size::totals(ready.scenario(), &ready.names).expect("the scenario is valid");
        StepValidator { size, settings: LaterSettings::of(ready), consumers }
    }

    pub fn unused_settings(&self) -> &BTreeSet<String> {
        &self.settings.unused
    }

    /// Validates the step that follows `earlier`, and adds what it defines to `names`. The step is normalized as the
    /// steps of a file are.
    pub fn check(
        &mut self,
        step: &mut Step,
        earlier: &[Step],
        ready: &ValidScenario,
        names: &mut Names,
    ) -> Result<(), Found> {
        let era = &ready.eras[0];
        let path = Path::default().key("steps").index(earlier.len());
        order::steps(std::slice::from_mut(step));
        super::node_lists::spell_out(std::slice::from_mut(step), names);
        if ready.scenario().cluster.topics.get(SHARE_STATE_TOPIC).is_none() {
            create_state_topic_late(step);
        }
        step.names(names, &path)?;
        exists_from_the_start(ready, names).map_err(|problem| (path.clone(), problem))?;
        destinations::resolve(std::slice::from_mut(step), names);
        steps::check_step(names, step, &path)?;
        step.size(&mut self.size, names, &path)?;
        worlds::steps(std::slice::from_ref(step), era, has_quorum(ready.scenario(), era), &path)?;
        self.settings.check(step, Start { scenario: ready.scenario(), names, era }, &path)?;
        check_result_names(step, names, &path)?;
        self.check_consumers(step, names, &path)?;
        check_narration(step, earlier)
    }

    /// Validates a call that the test's own code makes, and adds what it defines to `names`.
    pub fn check_call(step: &Step, ready: &ValidScenario, names: &mut Names) -> Result<(), Found> {
        let era = &ready.eras[0];
        let path = Path::default();
        worlds::steps(std::slice::from_ref(step), era, has_quorum(ready.scenario(), era), &path)?;
        step.size(&mut Size::default(), names, &path)?;
        step.names(names, &path)?;
        step.check(names, &path)?;
        let Step::Call(call) = step else { return Ok(()) };
        refusals::of_call(call, Start { scenario: ready.scenario(), names, era }, &path).map_or(Ok(()), Err)
    }

    /// Checks that no consumer both subscribes and is assigned partitions.
    fn check_consumers(&mut self, step: &Step, names: &Names, path: &Path) -> Result<(), Found> {
        let mut all = vec![(step, path.clone())];
        if let Step::When(when) = step.bare() {
            collect(&when.steps, &path.key("when").key("do"), &mut all);
        }
        for (step, path) in all {
            let (consumers, way) = match step.bare() {
                Step::Consume(_) => (vec![names.doers.of(&path.key("consume"))], Partitions::Assigned),
                other => (other.subscribers(), Partitions::Subscribed),
            };
            for consumer in consumers {
                if *self.consumers.entry(consumer.to_owned()).or_insert(way) != way {
                    let problem =
                        Problem::new(format!("{consumer} cannot use both subscribe() and assign()"));
                    return Err((path, problem.help("use another consumer for this step")));
                }
            }
        }
        Ok(())
    }
}

/// Checks that the steps need no client and no internal topic that a scenario would create while its cluster starts.
fn exists_from_the_start(ready: &ValidScenario, names: &Names) -> Result<(), Problem> {
    if let Some(client) = names.simulated_clients().nth(ready.names.clients.len()) {
        let kind = if client.kind == ClientKind::Producer { "producer" } else { "consumer" };
        let problem = Problem::new(format!("the cluster has no {kind} for this step"));
        return Err(problem.help("declare one with the step's settings, with the method `client`"));
    }
    if has_groups(names)
        && !has_groups(&ready.names)
        && ready.scenario().cluster.topics.get(OFFSETS_TOPIC).is_none()
    {
        let problem = Problem::new(format!("this step needs the topic {OFFSETS_TOPIC} from the start"));
        return Err(problem.help(format!("declare it, as in `.topic(\"{OFFSETS_TOPIC}\", 1, 3)`")));
    }
    Ok(())
}

/// Marks each `share_subscribe` in a step as one whose cluster has started without `__share_group_state`.
fn create_state_topic_late(step: &mut Step) {
    match step.bare_mut() {
        Step::ShareSubscribe(subscribe) => subscribe.late_state_topic = Some(true),
        Step::When(when) => when.steps.iter_mut().for_each(create_state_topic_late),
        _ => {}
    }
}

/// Checks the order of the steps that narrate a lesson.
fn check_narration(step: &Step, earlier: &[Step]) -> Result<(), Found> {
    let is_shown = |step: &Step| matches!(step, Step::Show(_));
    let narrates = match step.bare() {
        Step::When(when) => when.steps.iter().any(is_shown),
        step => is_shown(step) || matches!(step, Step::Ask(_) | Step::Answer(_)),
    };
    if !narrates {
        return Ok(());
    }
    let all = with_closed_narration([earlier, std::slice::from_ref(step)].concat());
    picture(&all, &Path::default())?;
    questions(&all, &Path::default())
}

/// Adds the text that a file needs after its last `ask` or `introduce` step, if the test has not reached it yet.
pub(crate) fn with_closed_narration(mut steps: Vec<Step>) -> Vec<Step> {
    let text = Sentence::Always("The run ends here.".to_owned());
    let last_question = steps.iter().rfind(|step| matches!(step, Step::Ask(_) | Step::Answer(_)));
    let last_text =
        steps.iter().rfind(|step| matches!(step, Step::Say(_) | Step::Answer(_) | Step::Introduce(_)));
    if matches!(last_question, Some(Step::Ask(_))) {
        steps.push(Step::Answer(text));
    } else if matches!(last_text, Some(Step::Introduce(_))) {
        steps.push(Step::Say(text));
    }
    steps
}
