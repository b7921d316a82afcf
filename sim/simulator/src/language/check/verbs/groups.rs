//! Checks the steps for consumers and group members: subscribing, processing, pausing, seeking and leaving.

use super::Verb;
use crate::language::check::effects::{ALLOW, EffectContext};
use crate::language::check::members::{any_consumer, consumer, consumers, members};
use crate::language::check::mentions::{partition_at, partitions, topic};
use crate::language::check::names::{ClientKind, Names};
use crate::language::grammar::step::groups::{PartitionsOf, Process, Seek, Subscribe};
use crate::language::grammar::step::{Step, verb};
use crate::language::grammar::words::Many;
use crate::language::syntax::problem::{Found, Problem, list};
use crate::language::syntax::source::Path;
use kafka::common::topic_pattern::TopicPattern;
use kafka::ids::Topic;

/// Checks that each of these consumers subscribes or assigns partitions at some point in the scenario.
fn check_readers(whole: &EffectContext<'_>, by: &Many<String>, path: &Path) -> Result<(), Found> {
    let assigns = |name: &str| {
        let is_own_step = |(step, path): &(&Step, Path)| {
            matches!(step.bare(), Step::Consume(_)) && whole.names.doers.of(&path.key("consume")) == name
        };
        whole.names.client(name).is_some_and(|client| client.spec.assign.is_some())
            || whole.steps.iter().any(is_own_step)
    };
    let is_idle =
        |name: &str| !whole.names.is_producer(name) && !whole.subscribers.contains(name) && !assigns(name);
    let Some((index, name)) = by.0.iter().enumerate().find(|(_, name)| is_idle(name)) else { return Ok(()) };
    let problem = Problem::new(format!("{name} never subscribes to a topic, so it never joins a group"));
    let help = format!(
        "add a step such as {{\"subscribe\": {{\"by\": \"{name}\", \"to\": \"orders\"}}}}, or add \
             `subscribe` to the consumer's entry in `cluster.clients`"
    );
    Err((path.index(index), problem.help(help).help(ALLOW)))
}

impl Subscribe {
    /// Returns the compiled regular expression for the topics that this step subscribes to. Returns `None` if the step
    /// has no `pattern`, or if the pattern is invalid.
    pub(crate) fn pattern(&self) -> Option<TopicPattern> {
        self.pattern.as_deref().and_then(|pattern| TopicPattern::new(pattern).ok())
    }
}

impl Verb<Subscribe> for verb::Subscribe {
    fn check(subscribe: &Subscribe, names: &Names, path: &Path) -> Result<(), Found> {
        members(names, &subscribe.by, &path.key("by"))?;
        if subscribe.to.is_some() == subscribe.pattern.is_some() {
            return Err((
                path.clone(),
                Problem::new(
                    "expected exactly one of `to` (topic names) and `pattern` (a regular expression)",
                ),
            ));
        }
        if let Some(Err(problem)) = subscribe.pattern.as_deref().map(TopicPattern::new) {
            let problem = Problem::new(format!("`pattern` is not a valid regular expression: {problem}"));
            return Err((path.key("pattern"), problem));
        }
        let mut topics = subscribe.to.iter().flat_map(|many| &many.0).enumerate();
        topics.try_for_each(|(index, name)| topic(names, name, &path.key("to").index(index)))
    }

    fn effect(subscribe: &Subscribe, whole: &EffectContext<'_>, path: &Path) -> Result<(), Found> {
        let Some(pattern) = subscribe.pattern() else { return Ok(()) };
        let topics = whole.names.topic_names();
        if topics.iter().any(|topic| pattern.matches(Topic::new(topic))) {
            return Ok(());
        }
        let problem = Problem::new("no topic in this scenario matches this pattern");
        Err((
            path.key("pattern"),
            problem
                .help(format!("the scenario's topics are {topic_names}", topic_names = list(&topics)))
                .help(ALLOW),
        ))
    }
}

impl Verb<Process> for verb::Process {
    fn check(process: &Process, names: &Names, path: &Path) -> Result<(), Found> {
        if process.each.is_none() && process.commits.is_none() {
            return Err((
                path.clone(),
                Problem::new(
                    "this step changes nothing: it needs the key `each` (processing time) \
                     or `commits` (commit behaviour)",
                ),
            ));
        }
        members(names, &process.by, &path.key("by"))
    }

    fn effect(process: &Process, whole: &EffectContext<'_>, path: &Path) -> Result<(), Found> {
        check_readers(whole, &process.by, &path.key("by"))
    }
}

impl Verb<Many<String>> for verb::StopPolling {
    fn check(by: &Many<String>, names: &Names, path: &Path) -> Result<(), Found> {
        consumers(names, by, path)
    }

    fn effect(by: &Many<String>, whole: &EffectContext<'_>, path: &Path) -> Result<(), Found> {
        check_readers(whole, by, path)
    }
}

impl Verb<Many<String>> for verb::PollAgain {
    fn check(by: &Many<String>, names: &Names, path: &Path) -> Result<(), Found> {
        consumers(names, by, path)
    }

    fn effect(by: &Many<String>, whole: &EffectContext<'_>, path: &Path) -> Result<(), Found> {
        check_readers(whole, by, path)
    }
}

impl PartitionsOf {
    fn check(&self, names: &Names, path: &Path) -> Result<(), Found> {
        consumers(names, &self.by, &path.key("by"))?;
        partitions(names, &self.of, &path.key("of"))
    }
}

impl Verb<PartitionsOf> for verb::PauseReading {
    fn check(reading: &PartitionsOf, names: &Names, path: &Path) -> Result<(), Found> {
        reading.check(names, path)
    }

    fn effect(reading: &PartitionsOf, whole: &EffectContext<'_>, path: &Path) -> Result<(), Found> {
        check_readers(whole, &reading.by, &path.key("by"))
    }
}

impl Verb<PartitionsOf> for verb::ResumeReading {
    fn check(reading: &PartitionsOf, names: &Names, path: &Path) -> Result<(), Found> {
        reading.check(names, path)
    }

    fn effect(reading: &PartitionsOf, whole: &EffectContext<'_>, path: &Path) -> Result<(), Found> {
        check_readers(whole, &reading.by, &path.key("by"))
    }
}

impl Verb<Seek> for verb::Seek {
    fn check(seek: &Seek, names: &Names, path: &Path) -> Result<(), Found> {
        consumer(names, &seek.by, &path.key("by"))?;
        partition_at(names, seek.of.0, &path.key("of"))
    }
}

impl Verb<Many<String>> for verb::Jstack {
    fn check(by: &Many<String>, names: &Names, path: &Path) -> Result<(), Found> {
        consumers(names, by, path)
    }

    fn needs_time(_: &Many<String>) -> bool {
        false
    }
}

impl Verb<Many<String>> for verb::Close {
    fn check(by: &Many<String>, names: &Names, path: &Path) -> Result<(), Found> {
        by.0.iter().enumerate().try_for_each(|(index, name)| {
            match names.is_producer(name) || ClientKind::of(name) == Some(ClientKind::Producer) {
                true => names.declared(name, ClientKind::Producer, &path.index(index)).map(drop),
                false => any_consumer(names, name, &path.index(index)),
            }
        })
    }

    fn effect(by: &Many<String>, whole: &EffectContext<'_>, path: &Path) -> Result<(), Found> {
        check_readers(whole, by, path)
    }
}

impl Verb<Many<String>> for verb::Unsubscribe {
    fn check(by: &Many<String>, names: &Names, path: &Path) -> Result<(), Found> {
        consumers(names, by, path)
    }

    fn effect(by: &Many<String>, whole: &EffectContext<'_>, path: &Path) -> Result<(), Found> {
        check_readers(whole, by, path)
    }
}
