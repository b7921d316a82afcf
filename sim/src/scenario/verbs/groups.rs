//! What applications of consumers in groups do: they subscribe, work on records, poll or do not, and leave.

use super::{Verb, verb};
use crate::scenario::check::effects::{ALLOW, Whole};
use crate::scenario::check::members::{member, members};
use crate::scenario::check::mentions::{partition_at, partitions, topic};
use crate::scenario::groups::{CommitsWord, in_words, processing};
use crate::scenario::names::{ClientKind, Names};
use crate::scenario::problem::{Problem, list};
use crate::scenario::run::{At, InVain, Needs, Runner, Stop};
use crate::scenario::source::{Found, Path};
use crate::scenario::step::StartWord;
use crate::scenario::text::strict::objects;
use crate::scenario::verbs::applications::beginning;
use crate::scenario::words::{Many, Partition, Span};
use crate::trace::group_lines::thread;
use crate::trace::recorder::Voice;
use kafka::client::topic_pattern::TopicPattern;
use kafka::command::{Command, MemberCommand};
use kafka::consumer::application::Processing;
use kafka::ids::{NodeId, Topic, TopicPartition};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// Consumers that are in their group from now on.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct Subscribe {
    /// Which consumers.
    pub by: Many<String>,
    /// The topics they read.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub to: Option<Many<String>>,
    /// Instead of `to`: all topics whose whole names match this regular expression, now or later.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pattern: Option<String>,
}

/// What applications do with records from now on. What is left out stays.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct Process {
    /// Which consumers'.
    pub by: Many<String>,
    /// How long they work on each record.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub each: Option<Span>,
    /// When they commit.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub commits: Option<CommitsWord>,
}

/// Partitions that consumers have, or may have.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct PartitionsOf {
    /// Which consumers.
    pub by: Many<String>,
    /// Which partitions; those that somebody does not own are nothing to him.
    pub of: Many<Partition>,
}

/// Another position of a consumer in a partition that it owns.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct Seek {
    /// Which consumer.
    pub by: String,
    /// Which partition.
    pub of: Partition,
    /// Where it goes: `earliest`, `latest`, an offset, or a time ago.
    pub to: StartWord,
}

objects!(Subscribe, Process, PartitionsOf, Seek);

/// Subscribes to these topics.
pub(in crate::scenario) fn to_topics(topics: &Many<String>) -> MemberCommand {
    MemberCommand::Subscribe(topics.0.iter().map(|topic| Topic::new(topic)).collect())
}

/// The nodes of these clients.
fn nodes(run: &Runner<'_>, by: &Many<String>) -> Vec<NodeId> {
    by.0.iter().filter_map(|name| run.world.nodes.find(name)).collect()
}

/// Why nothing changes, if that is so of all of them.
fn idle(
    run: &Runner<'_>,
    by: &Many<String>,
    is_so: impl FnMut(&NodeId) -> bool,
    why: &str,
) -> Option<String> {
    nodes(run, by).iter().all(is_so).then(|| format!("{} {why}", by.0.join(", ")))
}

/// That the first of them runs.
fn first(run: &Runner<'_>, by: &Many<String>) -> Option<NodeId> {
    run.world.nodes.find(by.0.first()?)
}

/// One or several of them, with the verb that goes with that.
fn who<'a>(by: &Many<String>, one: &'a str, several: &'a str) -> String {
    format!("{} {}", by.0.join(", "), if by.0.len() == 1 { one } else { several })
}

/// Whether these consumers are in their group at some time.
fn subscribe_once(whole: &Whole<'_>, by: &Many<String>, path: &Path) -> Result<(), Found> {
    let stranger =
        by.0.iter()
            .enumerate()
            .find(|(_, name)| !is_producer(name) && !whole.subscribers.contains(name.as_str()));
    let Some((index, name)) = stranger else { return Ok(()) };
    let problem = Problem::new(format!("{name} never subscribes, so that it is in no group"));
    let help =
        format!("as in {{\"subscribe\": {{\"by\": \"{name}\", \"to\": \"orders\"}}}}, or in its entry");
    Err((path.index(index), problem.help(help).help(ALLOW)))
}

impl Subscribe {
    /// Its regular expression, if it has one that can be.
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
            return Err((path.clone(), Problem::new("expected `to` or `pattern`, one of them")));
        }
        if let Some(Err(problem)) = subscribe.pattern.as_deref().map(TopicPattern::new) {
            let problem = Problem::new(format!("this is not a regular expression: {problem}"));
            return Err((path.key("pattern"), problem));
        }
        let mut topics = subscribe.to.iter().flat_map(|many| &many.0).enumerate();
        topics.try_for_each(|(index, name)| topic(names, name, &path.key("to").index(index)))
    }

    fn effect(subscribe: &Subscribe, whole: &Whole<'_>, path: &Path) -> Result<(), Found> {
        let Some(pattern) = subscribe.pattern() else { return Ok(()) };
        let topics: Vec<&str> = whole.names.topics.keys().map(String::as_str).collect();
        if topics.iter().any(|topic| pattern.matches(Topic::new(topic))) {
            return Ok(());
        }
        let problem = Problem::new("no topic that there ever is has a name like this");
        Err((path.key("pattern"), problem.help(format!("there are {}", list(&topics))).help(ALLOW)))
    }

    fn idle(subscribe: &Subscribe, run: &Runner<'_>) -> Option<String> {
        let command = subscribe.command()?;
        let is_so = |node: &NodeId| {
            run.applications.subscribed.get(node) == Some(&command) && !run.look().has_ended(*node)
        };
        idle(run, &subscribe.by, is_so, "has subscribed to that already")
    }

    fn act(subscribe: &Subscribe, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let nodes = run.running(&subscribe.by.0, &at.argument)?;
        let command = subscribe.command().expect("it is checked before");
        let what = match (&subscribe.to, &subscribe.pattern) {
            (Some(topics), _) => topics.0.join(", "),
            (None, pattern) => format!("all that match {}", pattern.as_deref().unwrap_or_default()),
        };
        run.heading(&format!("{} to {what}", who(&subscribe.by, "subscribes", "subscribe")));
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
            return Err((path.clone(), Problem::new("nothing changes: expected `each` or `commits`")));
        }
        members(names, &process.by, &path.key("by"))
    }

    fn effect(process: &Process, whole: &Whole<'_>, path: &Path) -> Result<(), Found> {
        subscribe_once(whole, &process.by, &path.key("by"))
    }

    fn idle(process: &Process, run: &Runner<'_>) -> Option<String> {
        let is_so = |node: &NodeId| {
            let now = run.applications.does(*node);
            processing(process.each, process.commits, now) == now
        };
        idle(run, &process.by, is_so, "does that already")
    }

    fn act(process: &Process, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let nodes = run.running(&process.by.0, &at.argument)?;
        let wanted = |node: &NodeId| processing(process.each, process.commits, run.applications.does(*node));
        let wanted: Vec<(NodeId, Processing)> = nodes.iter().map(|node| (*node, wanted(node))).collect();
        let whose = if nodes.len() == 1 { "the application of" } else { "each application of" };
        run.heading(&format!("{whose} {} {}", process.by.0.join(", "), in_words(wanted[0].1)));
        wanted.into_iter().for_each(|(node, wanted)| run.process(node, wanted));
        Ok(())
    }

    fn needs(process: &Process, run: &Runner<'_>, _: &At<'_>) -> Option<Needs> {
        Some(Needs::Work(nodes(run, &process.by)))
    }
}

/// Applications poll from now on, or do not.
fn poll(polls: bool, by: &Many<String>, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
    let nodes = run.running(&by.0, &at.argument)?;
    run.heading(&match polls {
        true => who(by, "polls again", "poll again"),
        false => who(
            by,
            "is busy with something else and does not poll",
            "are busy with something else and do not poll",
        ),
    });
    for node in nodes {
        match polls {
            true => run.applications.away.remove(&node),
            false => run.applications.away.insert(node),
        };
        run.tell(node, MemberCommand::Poll(polls));
    }
    Ok(())
}

impl Verb<Many<String>> for verb::StopPolling {
    fn check(by: &Many<String>, names: &Names, path: &Path) -> Result<(), Found> {
        members(names, by, path)
    }

    fn effect(by: &Many<String>, whole: &Whole<'_>, path: &Path) -> Result<(), Found> {
        subscribe_once(whole, by, path)
    }

    fn ends(by: &Many<String>, run: &Runner<'_>, earlier: &mut InVain) {
        run.undo(earlier, "poll_again", first(run, by));
    }

    fn idle(by: &Many<String>, run: &Runner<'_>) -> Option<String> {
        idle(run, by, |node| run.applications.away.contains(node), "does not poll as it is")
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
        members(names, by, path)
    }

    fn effect(by: &Many<String>, whole: &Whole<'_>, path: &Path) -> Result<(), Found> {
        subscribe_once(whole, by, path)
    }

    fn ends(by: &Many<String>, run: &Runner<'_>, earlier: &mut InVain) {
        run.undo(earlier, "stop_polling", first(run, by));
    }

    fn idle(by: &Many<String>, run: &Runner<'_>) -> Option<String> {
        let polls = |node: &NodeId| !run.applications.away.contains(node) && !run.look().has_ended(*node);
        idle(run, by, polls, "polls as it is")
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
        members(names, &self.by, &path.key("by"))?;
        partitions(names, &self.of, &path.key("of"))
    }

    /// Applications want nothing of these partitions from now on, or want them again.
    fn pause(&self, pauses: bool, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let nodes = run.running(&self.by.0, &at.argument)?;
        let names: Vec<String> = self.of.0.iter().map(Partition::to_string).collect();
        let what = if pauses { "wants nothing for now of" } else { "reads on in" };
        run.heading(&format!("{} {what} {}", self.by.0.join(", "), names.join(", ")));
        let of: Vec<TopicPartition> = self.of.0.iter().map(|partition| partition.0).collect();
        for node in nodes {
            let own: BTreeSet<_> = of.iter().map(|partition| (node, *partition)).collect();
            match pauses {
                true => run.applications.paused.extend(own),
                false => run.applications.paused.retain(|paused| !own.contains(paused)),
            }
            run.tell(node, MemberCommand::Pause(of.clone(), pauses));
        }
        Ok(())
    }
}

impl Verb<PartitionsOf> for verb::PauseReading {
    fn check(reading: &PartitionsOf, names: &Names, path: &Path) -> Result<(), Found> {
        reading.check(names, path)
    }

    fn effect(reading: &PartitionsOf, whole: &Whole<'_>, path: &Path) -> Result<(), Found> {
        subscribe_once(whole, &reading.by, &path.key("by"))
    }

    fn ends(reading: &PartitionsOf, run: &Runner<'_>, earlier: &mut InVain) {
        run.undo(earlier, "read_on", first(run, &reading.by));
    }

    fn idle(reading: &PartitionsOf, run: &Runner<'_>) -> Option<String> {
        let has_none =
            |node: &NodeId| !reading.of.0.iter().any(|Partition(of)| run.look().owned(*node).contains(of));
        idle(run, &reading.by, has_none, "owns nothing of that at this moment")
    }

    fn act(reading: &PartitionsOf, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        reading.pause(true, run, at)
    }

    fn needs(reading: &PartitionsOf, run: &Runner<'_>, _: &At<'_>) -> Option<Needs> {
        first(run, &reading.by).map(Needs::Process)
    }
}

impl Verb<PartitionsOf> for verb::ReadOn {
    fn check(reading: &PartitionsOf, names: &Names, path: &Path) -> Result<(), Found> {
        reading.check(names, path)
    }

    fn effect(reading: &PartitionsOf, whole: &Whole<'_>, path: &Path) -> Result<(), Found> {
        subscribe_once(whole, &reading.by, &path.key("by"))
    }

    fn ends(reading: &PartitionsOf, run: &Runner<'_>, earlier: &mut InVain) {
        run.undo(earlier, "pause_reading", first(run, &reading.by));
    }

    fn idle(reading: &PartitionsOf, run: &Runner<'_>) -> Option<String> {
        let paused = &run.applications.paused;
        let has_none =
            |node: &NodeId| !reading.of.0.iter().any(|Partition(of)| paused.contains(&(*node, *of)));
        idle(run, &reading.by, has_none, "reads all of that as it is")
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
        member(names, &seek.by, &path.key("by"))?;
        partition_at(names, seek.of.0, &path.key("of"))
    }

    fn idle(seek: &Seek, run: &Runner<'_>) -> Option<String> {
        let node = run.world.nodes.find(&seek.by)?;
        let in_group = run.applications.subscribed.contains_key(&node);
        let is_so = in_group && !run.look().owned(node).contains(&seek.of.0);
        is_so.then(|| format!("{} does not own {} at this moment", seek.by, seek.of))
    }

    fn act(seek: &Seek, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let nodes = run.running(std::slice::from_ref(&seek.by), &at.argument)?;
        run.heading(&format!("{} goes to {} in {}", seek.by, beginning(seek.to.0), seek.of));
        run.world.command(nodes[0], Command::Seek(seek.of.0, seek.to.0));
        Ok(())
    }

    fn needs(seek: &Seek, run: &Runner<'_>, _: &At<'_>) -> Option<Needs> {
        run.world.nodes.find(&seek.by).map(Needs::Process)
    }
}

impl Verb<Many<String>> for verb::Jstack {
    fn check(by: &Many<String>, names: &Names, path: &Path) -> Result<(), Found> {
        members(names, by, path)
    }

    fn needs_time(_: &Many<String>) -> bool {
        false
    }

    fn act(by: &Many<String>, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let nodes = run.running(&by.0, &at.argument)?;
        run.heading(&format!("jstack {}", by.0.join(", ")));
        for node in nodes {
            let said = thread(&run.world.nodes, node, run.world.spins(node));
            run.world.recorder.say(Voice::Says, &said);
        }
        Ok(())
    }
}

/// Members leave their group; producers are closed.
fn leave(command: &MemberCommand, by: &Many<String>, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
    let nodes = run.running(&by.0, &at.argument)?;
    let verb = if *command == MemberCommand::Close { "close" } else { "unsubscribe" };
    run.heading(&format!("{verb} {}", by.0.join(", ")));
    for node in nodes {
        if is_producer(run.world.nodes.name(node)) {
            run.world.command(node, Command::ShutDown);
            continue;
        }
        run.applications.subscribed.remove(&node);
        run.tell(node, command.clone());
    }
    Ok(())
}

fn is_producer(name: &str) -> bool {
    ClientKind::of(name) == Some(ClientKind::Producer)
}

impl Verb<Many<String>> for verb::Close {
    fn check(by: &Many<String>, names: &Names, path: &Path) -> Result<(), Found> {
        by.0.iter().enumerate().try_for_each(|(index, name)| match is_producer(name) {
            true => names.declared(name, ClientKind::Producer, &path.index(index)).map(drop),
            false => member(names, name, &path.index(index)),
        })
    }

    fn effect(by: &Many<String>, whole: &Whole<'_>, path: &Path) -> Result<(), Found> {
        subscribe_once(whole, by, path)
    }

    fn idle(by: &Many<String>, run: &Runner<'_>) -> Option<String> {
        let is_out = |node: &NodeId| {
            !is_producer(run.world.nodes.name(*node)) && !run.applications.subscribed.contains_key(node)
        };
        idle(run, by, is_out, "has subscribed to nothing")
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
        members(names, by, path)
    }

    fn effect(by: &Many<String>, whole: &Whole<'_>, path: &Path) -> Result<(), Found> {
        subscribe_once(whole, by, path)
    }

    fn ends(by: &Many<String>, run: &Runner<'_>, earlier: &mut InVain) {
        run.undo(earlier, "subscribe", first(run, by));
    }

    fn idle(by: &Many<String>, run: &Runner<'_>) -> Option<String> {
        let is_out = |node: &NodeId| !run.applications.subscribed.contains_key(node);
        idle(run, by, is_out, "has subscribed to nothing")
    }

    fn act(by: &Many<String>, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        leave(&MemberCommand::Unsubscribe, by, run, at)
    }

    fn needs(by: &Many<String>, run: &Runner<'_>, _: &At<'_>) -> Option<Needs> {
        first(run, by).map(Needs::Process)
    }
}
