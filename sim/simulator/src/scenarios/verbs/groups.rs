//! The scenario steps for consumers and group members: subscribing, processing records, pausing, seeking and leaving.

use super::{Step, Verb, verb};
use crate::observers::trace::entry::Voice;
use crate::observers::trace::group_lines::thread;
use crate::scenarios::check::effects::{ALLOW, EffectContext};
use crate::scenarios::check::members::{any_consumer, consumer, consumers, members};
use crate::scenarios::check::mentions::{partition_at, partitions, topic};
use crate::scenarios::groups::{CommitsWord, in_words, processing};
use crate::scenarios::names::{ClientKind, Names};
use crate::scenarios::problem::{Problem, list};
use crate::scenarios::run::{At, EffectTracker, Needs, Runner, Stop};
use crate::scenarios::source::{Found, Path};
use crate::scenarios::step::StartWord;
use crate::scenarios::syntax::strict::objects;
use crate::scenarios::verbs::applications::describe_start;
use crate::scenarios::words::{Many, Partition, Span};
use kafka::client::topic_pattern::TopicPattern;
use kafka::collections::{Collect, SortedSet};
use kafka::command::{MemberCommand, NodeCommand};
use kafka::consumer::application::Processing;
use kafka::ids::{NodeId, Topic, TopicPartition};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Consumers subscribe to topics and join their consumer group.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct Subscribe {
    /// The names of the consumers.
    pub by: Many<String>,
    /// The topics to subscribe to.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub to: Option<Many<String>>,
    /// Instead of `to`: a regular expression that must match the whole topic name. It also matches topics that are
    /// created later.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pattern: Option<String>,
}

/// A change to how applications process records. Omitted keys keep their values.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct Process {
    /// The consumers whose record processing this step changes.
    pub by: Many<String>,
    /// The processing time for each record.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub each: Option<Span>,
    /// Whether the application commits offsets itself, and if so, whether before or after it processes the records.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub commits: Option<CommitsWord>,
}

/// Consumers, and the partitions that they pause or resume.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct PartitionsOf {
    /// The names of the consumers.
    pub by: Many<String>,
    /// The partitions to pause or resume. Each consumer ignores the partitions that it does not own.
    pub of: Many<Partition>,
}

/// A new position for a consumer in a partition that it owns.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct Seek {
    /// The name of the consumer.
    pub by: String,
    /// The partition to seek in.
    pub of: Partition,
    /// The new position: `earliest`, `latest`, an offset, or a time such as `{"ago": "10s"}`.
    pub to: StartWord,
}

objects!(Subscribe, Process, PartitionsOf, Seek);

/// Builds the simulator command that tells a consumer to subscribe to `topics`.
pub(in crate::scenarios) fn to_topics(topics: &Many<String>) -> MemberCommand {
    MemberCommand::Subscribe(topics.0.iter().map(|topic| Topic::new(topic)).collect())
}

/// Returns the simulator's node ids for the client names in the list `by`.
fn nodes(run: &Runner<'_>, by: &Many<String>) -> Vec<NodeId> {
    by.0.iter().filter_map(|name| run.world.nodes.find(name)).collect()
}

/// Returns a "no effect" message if a scenario step would change none of the clients in `by`. `is_unchanged` tests one
/// client. `why` builds the message from the client names.
fn no_effect(
    run: &Runner<'_>,
    by: &Many<String>,
    is_unchanged: impl FnMut(&NodeId) -> bool,
    why: impl FnOnce(String) -> String,
) -> Option<String> {
    nodes(run, by).iter().all(is_unchanged).then(|| why(by.0.join(", ")))
}

/// Returns the simulator's node id for the first client name in the list `by`.
fn first(run: &Runner<'_>, by: &Many<String>) -> Option<NodeId> {
    run.world.nodes.find(by.0.first()?)
}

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
    fn pattern(&self) -> Option<TopicPattern> {
        self.pattern.as_deref().and_then(|pattern| TopicPattern::new(pattern).ok())
    }

    fn command(&self) -> Option<MemberCommand> {
        match &self.to {
            Some(topics) => Some(to_topics(topics)),
            None => self.pattern().map(MemberCommand::SubscribeToPattern),
        }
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

    fn no_effect(subscribe: &Subscribe, run: &Runner<'_>) -> Option<String> {
        let command = subscribe.command()?;
        let is_unchanged = |node: &NodeId| {
            run.applications.subscribed.get(node) == Some(&command) && !run.observed().has_ended(*node)
        };
        no_effect(run, &subscribe.by, is_unchanged, |consumer| {
            format!("{consumer} already has this subscription")
        })
    }

    fn act(subscribe: &Subscribe, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let nodes = run.running(&subscribe.by.0, &at.argument)?;
        let command = subscribe.command().expect("the subscription was validated");
        let topics = match (&subscribe.to, &subscribe.pattern) {
            (Some(topics), _) => topics.0.join(", "),
            (None, pattern) => {
                let regex = pattern.as_deref().unwrap_or_default();
                format!("topics that match {regex}")
            }
        };
        let consumers = subscribe.by.0.join(", ");
        run.heading(&match subscribe.by.0.len() {
            1 => format!("{consumers} subscribes to {topics}"),
            _ => format!("{consumers} subscribe to {topics}"),
        });
        nodes.into_iter().for_each(|node| run.subscribe(node, command.clone()));
        Ok(())
    }

    fn needs(subscribe: &Subscribe, run: &Runner<'_>, _: &At<'_>) -> Option<Needs> {
        first(run, &subscribe.by).map(Needs::Process)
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

    fn no_effect(process: &Process, run: &Runner<'_>) -> Option<String> {
        let is_unchanged = |node: &NodeId| {
            let now = run.applications.does(*node);
            processing(process.each, process.commits, now) == now
        };
        no_effect(run, &process.by, is_unchanged, |consumer| {
            format!("{consumer} already has the processing time and commit behaviour that this step sets")
        })
    }

    fn act(process: &Process, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let nodes = run.running(&process.by.0, &at.argument)?;
        let wanted = |node: &NodeId| processing(process.each, process.commits, run.applications.does(*node));
        let wanted: Vec<(NodeId, Processing)> = nodes.iter().map(|node| (*node, wanted(node))).collect();
        let (consumers, processes_and_commits_this_way) = (process.by.0.join(", "), in_words(wanted[0].1));
        run.heading(&match nodes.len() {
            1 => format!("{consumers} now {processes_and_commits_this_way}"),
            _ => format!("each of {consumers} now {processes_and_commits_this_way}"),
        });
        wanted.into_iter().for_each(|(node, wanted)| run.process(node, wanted));
        Ok(())
    }

    fn needs(process: &Process, run: &Runner<'_>, _: &At<'_>) -> Option<Needs> {
        Some(Needs::Work(nodes(run, &process.by)))
    }
}

/// Makes the applications of these consumers stop polling, or poll again.
fn poll(polls: bool, by: &Many<String>, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
    let nodes = run.running(&by.0, &at.argument)?;
    let consumers = by.0.join(", ");
    run.heading(&match (polls, by.0.len()) {
        (true, 1) => format!("{consumers} polls again"),
        (true, _) => format!("{consumers} poll again"),
        (false, 1) => format!("{consumers} is busy and stops polling"),
        (false, _) => format!("{consumers} are busy and stop polling"),
    });
    for node in nodes {
        match polls {
            true => run.applications.away.remove(&node),
            false => run.applications.away.insert(node),
        };
        run.command_member(node, MemberCommand::Poll(polls));
    }
    Ok(())
}

impl Verb<Many<String>> for verb::StopPolling {
    fn check(by: &Many<String>, names: &Names, path: &Path) -> Result<(), Found> {
        consumers(names, by, path)
    }

    fn effect(by: &Many<String>, whole: &EffectContext<'_>, path: &Path) -> Result<(), Found> {
        check_readers(whole, by, path)
    }

    fn ends(by: &Many<String>, run: &Runner<'_>, earlier: &mut EffectTracker) {
        run.undo(earlier, "poll_again", first(run, by));
    }

    fn no_effect(by: &Many<String>, run: &Runner<'_>) -> Option<String> {
        let has_stopped = |node: &NodeId| run.applications.away.contains(node);
        no_effect(run, by, has_stopped, |consumer| format!("{consumer} has already stopped polling"))
    }

    fn act(by: &Many<String>, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        poll(false, by, run, at)
    }

    fn needs(by: &Many<String>, run: &Runner<'_>, _: &At<'_>) -> Option<Needs> {
        first(run, by).map(Needs::Process)
    }
}

impl Verb<Many<String>> for verb::PollAgain {
    fn check(by: &Many<String>, names: &Names, path: &Path) -> Result<(), Found> {
        consumers(names, by, path)
    }

    fn effect(by: &Many<String>, whole: &EffectContext<'_>, path: &Path) -> Result<(), Found> {
        check_readers(whole, by, path)
    }

    fn ends(by: &Many<String>, run: &Runner<'_>, earlier: &mut EffectTracker) {
        run.undo(earlier, "stop_polling", first(run, by));
    }

    fn no_effect(by: &Many<String>, run: &Runner<'_>) -> Option<String> {
        let polls = |node: &NodeId| !run.applications.away.contains(node) && !run.observed().has_ended(*node);
        no_effect(run, by, polls, |consumer| format!("{consumer} is already polling"))
    }

    fn act(by: &Many<String>, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        poll(true, by, run, at)
    }

    fn needs(by: &Many<String>, run: &Runner<'_>, _: &At<'_>) -> Option<Needs> {
        first(run, by).map(Needs::Process)
    }
}

impl PartitionsOf {
    fn check(&self, names: &Names, path: &Path) -> Result<(), Found> {
        consumers(names, &self.by, &path.key("by"))?;
        partitions(names, &self.of, &path.key("of"))
    }

    /// Pauses these partitions in the consumers, or resumes them.
    fn pause(&self, pauses: bool, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let nodes = run.running(&self.by.0, &at.argument)?;
        let names: Vec<String> = self.of.0.iter().map(Partition::to_string).collect();
        let (consumers, partitions) = (self.by.0.join(", "), names.join(", "));
        run.heading(&match pauses {
            true => format!("{consumers} pauses {partitions}"),
            false => format!("{consumers} resumes {partitions}"),
        });
        let of: Vec<TopicPartition> = self.of.0.iter().map(|partition| partition.0).collect();
        for node in nodes {
            let own: SortedSet<_> = of.iter().map(|partition| (node, *partition)).collect_set();
            match pauses {
                true => run.applications.paused.extend(own),
                false => run.applications.paused.retain(|paused| !own.contains(paused)),
            }
            run.command_member(node, MemberCommand::Pause(of.clone(), pauses));
        }
        Ok(())
    }
}

impl Verb<PartitionsOf> for verb::PauseReading {
    fn check(reading: &PartitionsOf, names: &Names, path: &Path) -> Result<(), Found> {
        reading.check(names, path)
    }

    fn effect(reading: &PartitionsOf, whole: &EffectContext<'_>, path: &Path) -> Result<(), Found> {
        check_readers(whole, &reading.by, &path.key("by"))
    }

    fn ends(reading: &PartitionsOf, run: &Runner<'_>, earlier: &mut EffectTracker) {
        run.undo(earlier, "resume_reading", first(run, &reading.by));
    }

    fn no_effect(reading: &PartitionsOf, run: &Runner<'_>) -> Option<String> {
        let has_none = |node: &NodeId| !reading.of.0.iter().any(|Partition(of)| run.may_read(*node, *of));
        no_effect(run, &reading.by, has_none, |consumer| {
            format!("{consumer} owns none of these partitions at this point")
        })
    }

    fn act(reading: &PartitionsOf, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        reading.pause(true, run, at)
    }

    fn needs(reading: &PartitionsOf, run: &Runner<'_>, _: &At<'_>) -> Option<Needs> {
        first(run, &reading.by).map(Needs::Process)
    }
}

impl Verb<PartitionsOf> for verb::ResumeReading {
    fn check(reading: &PartitionsOf, names: &Names, path: &Path) -> Result<(), Found> {
        reading.check(names, path)
    }

    fn effect(reading: &PartitionsOf, whole: &EffectContext<'_>, path: &Path) -> Result<(), Found> {
        check_readers(whole, &reading.by, &path.key("by"))
    }

    fn ends(reading: &PartitionsOf, run: &Runner<'_>, earlier: &mut EffectTracker) {
        run.undo(earlier, "pause_reading", first(run, &reading.by));
    }

    fn no_effect(reading: &PartitionsOf, run: &Runner<'_>) -> Option<String> {
        let paused = &run.applications.paused;
        let has_none =
            |node: &NodeId| !reading.of.0.iter().any(|Partition(of)| paused.contains(&(*node, *of)));
        no_effect(run, &reading.by, has_none, |consumer| {
            format!("{consumer} has paused none of these partitions")
        })
    }

    fn act(reading: &PartitionsOf, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        reading.pause(false, run, at)
    }

    fn needs(reading: &PartitionsOf, run: &Runner<'_>, _: &At<'_>) -> Option<Needs> {
        first(run, &reading.by).map(Needs::Process)
    }
}

impl Verb<Seek> for verb::Seek {
    fn check(seek: &Seek, names: &Names, path: &Path) -> Result<(), Found> {
        consumer(names, &seek.by, &path.key("by"))?;
        partition_at(names, seek.of.0, &path.key("of"))
    }

    fn no_effect(seek: &Seek, run: &Runner<'_>) -> Option<String> {
        let node = run.world.nodes.find(&seek.by)?;
        let reads =
            run.applications.subscribed.contains_key(&node) || run.applications.assigned.contains_key(&node);
        let is_unchanged = reads && !run.may_read(node, seek.of.0);
        let (consumer, partition) = (&seek.by, &seek.of);
        is_unchanged.then(|| format!("{consumer} does not own {partition} at this point"))
    }

    fn act(seek: &Seek, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let nodes = run.running(std::slice::from_ref(&seek.by), &at.argument)?;
        let (consumer, position, partition) = (&seek.by, describe_start(seek.to.0), &seek.of);
        run.heading(&format!("{consumer} seeks to {position} in {partition}"));
        run.world.submit(nodes[0], NodeCommand::Seek(seek.of.0, seek.to.0));
        Ok(())
    }

    fn needs(seek: &Seek, run: &Runner<'_>, _: &At<'_>) -> Option<Needs> {
        run.world.nodes.find(&seek.by).map(Needs::Process)
    }
}

impl Verb<Many<String>> for verb::Jstack {
    fn check(by: &Many<String>, names: &Names, path: &Path) -> Result<(), Found> {
        consumers(names, by, path)
    }

    fn needs_time(_: &Many<String>) -> bool {
        false
    }

    fn act(by: &Many<String>, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let nodes = run.running(&by.0, &at.argument)?;
        run.heading(&format!("jstack {}", by.0.join(", ")));
        let mut threads = Vec::new();
        for (node, name) in nodes.into_iter().zip(&by.0) {
            threads.push((name.as_str(), thread(&run.world.nodes, node, run.world.spins(node))));
        }
        for alike in threads.chunk_by(|(_, one), (_, next)| one == next) {
            let names: Vec<&str> = alike.iter().map(|(name, _)| *name).collect();
            let (_, activity) = &alike[0];
            run.world.recorder.say(Voice::Says, &format!("{}: {activity}", names.join(", ")));
        }
        Ok(())
    }
}

/// Executes a `close` or `unsubscribe` step: each consumer in `by` leaves its group, and each producer shuts down.
fn leave(command: &MemberCommand, by: &Many<String>, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
    let nodes = run.running(&by.0, &at.argument)?;
    let verb = if *command == MemberCommand::Close { "close" } else { "unsubscribe" };
    run.heading(&format!("{verb} {}", by.0.join(", ")));
    for node in nodes {
        if run.ready.names.is_producer(run.world.nodes.name(node)) {
            run.world.submit(node, NodeCommand::ShutDown);
            continue;
        }
        run.applications.subscribed.remove(&node);
        run.applications.shared.remove(&node);
        run.applications.assigned.remove(&node);
        run.command_member(node, command.clone());
    }
    Ok(())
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

    fn no_effect(by: &Many<String>, run: &Runner<'_>) -> Option<String> {
        let is_out = |node: &NodeId| {
            !run.ready.names.is_producer(run.world.nodes.name(*node))
                && !run.applications.subscribed.contains_key(node)
                && !run.applications.shared.contains_key(node)
                && !run.applications.assigned.contains_key(node)
        };
        no_effect(run, by, is_out, |consumer| format!("{consumer} has no subscription"))
    }

    fn act(by: &Many<String>, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        leave(&MemberCommand::Close, by, run, at)
    }

    fn needs(by: &Many<String>, run: &Runner<'_>, _: &At<'_>) -> Option<Needs> {
        first(run, by).map(Needs::Process)
    }
}

impl Verb<Many<String>> for verb::Unsubscribe {
    fn check(by: &Many<String>, names: &Names, path: &Path) -> Result<(), Found> {
        consumers(names, by, path)
    }

    fn effect(by: &Many<String>, whole: &EffectContext<'_>, path: &Path) -> Result<(), Found> {
        check_readers(whole, by, path)
    }

    fn ends(by: &Many<String>, run: &Runner<'_>, earlier: &mut EffectTracker) {
        run.undo(earlier, "subscribe", first(run, by));
    }

    fn no_effect(by: &Many<String>, run: &Runner<'_>) -> Option<String> {
        let is_out = |node: &NodeId| {
            !run.applications.subscribed.contains_key(node) && !run.applications.assigned.contains_key(node)
        };
        no_effect(run, by, is_out, |consumer| format!("{consumer} has no subscription"))
    }

    fn act(by: &Many<String>, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        leave(&MemberCommand::Unsubscribe, by, run, at)
    }

    fn needs(by: &Many<String>, run: &Runner<'_>, _: &At<'_>) -> Option<Needs> {
        first(run, by).map(Needs::Process)
    }
}
