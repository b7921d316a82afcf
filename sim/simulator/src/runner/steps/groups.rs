//! Executes the steps for consumers and group members: subscribing, processing, pausing, seeking and leaving.

use super::Act;
use super::admin::all_of;
use super::applications::describe_start;
use crate::language::grammar::groups::{in_words, processing};
use crate::language::grammar::step::groups::{PartitionsOf, Process, Seek, Subscribe};
use crate::language::grammar::step::verb;
use crate::language::grammar::words::{Many, Partition};
use crate::language::syntax::problem::Problem;
use crate::language::syntax::source::Path;
use crate::runner::transforms::to_topics;
use crate::runner::{At, EffectTracker, Needs, Runner, Stop};
use crate::story::entry::Voice;
use crate::story::group_lines::thread;
use kafka::collections::{Collect, SortedSet};
use kafka::command::{MemberCommand, NodeCommand};
use kafka::consumer::Consumer;
use kafka::consumer::application::Processing;
use kafka::ids::NodeId;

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

impl Subscribe {
    fn command(&self) -> Option<MemberCommand> {
        match &self.to {
            Some(topics) => Some(to_topics(topics)),
            None => self.pattern().map(MemberCommand::SubscribeToPattern),
        }
    }
}

impl Act<Subscribe> for verb::Subscribe {
    fn no_effect(subscribe: &Subscribe, run: &Runner<'_>) -> Option<String> {
        let command = subscribe.command()?;
        let is_unchanged = |node: &NodeId| {
            run.applications.subscribed.get(node) == Some(&command)
                && !run.observed().has_ended(*node)
                && !run.applications.restarts.reopened.contains(node)
        };
        no_effect(run, &subscribe.by, is_unchanged, |consumer| {
            format!("{consumer} already has this subscription")
        })
    }

    fn act(subscribe: &Subscribe, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let nodes = run.running(&subscribe.by.0, &at.argument)?;
        let command = subscribe.command().expect("the subscription was validated");
        nodes.iter().try_for_each(|node| run.check_subscription(*node, &command, at.step))?;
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

impl Act<Process> for verb::Process {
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
        for (node, wanted) in wanted {
            // A step that makes an application faster is not the reason why it is too slow.
            if wanted.per_record > run.applications.does(node).per_record {
                run.world.link_processing(node);
            }
            run.process(node, wanted);
        }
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
        // An application that has closed its group member after an exception needs a new one.
        let is_gone =
            run.consumer(node).is_some_and(|it| it.has_ended_by_exception() && it.member().is_some());
        match polls && is_gone {
            true => run.read_again(node),
            false => run.command_member(node, MemberCommand::Poll(polls)),
        }
    }
    Ok(())
}

impl Act<Many<String>> for verb::StopPolling {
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

impl Act<Many<String>> for verb::PollAgain {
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
    /// Pauses these partitions in the consumers, or resumes them.
    fn pause(&self, pauses: bool, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let nodes = run.running(&self.by.0, &at.argument)?;
        let consumers = self.by.0.join(", ");
        let (of, partitions) = all_of(&self.of);
        run.heading(&match pauses {
            true => format!("{consumers} pauses {partitions}"),
            false => format!("{consumers} resumes {partitions}"),
        });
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

impl Act<PartitionsOf> for verb::PauseReading {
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

impl Act<PartitionsOf> for verb::ResumeReading {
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

impl Act<Seek> for verb::Seek {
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
        if run.consumer(nodes[0]).is_some_and(Consumer::has_ended_by_exception) {
            run.heading(&format!("{consumer} starts again, and seeks to {position} in {partition}"));
            return run.restart_for_seek(nodes[0], seek, &at.argument);
        }
        run.heading(&format!("{consumer} seeks to {position} in {partition}"));
        run.world.submit(nodes[0], NodeCommand::Seek(seek.of.0, seek.to.0));
        Ok(())
    }

    fn needs(seek: &Seek, run: &Runner<'_>, _: &At<'_>) -> Option<Needs> {
        run.world.nodes.find(&seek.by).map(Needs::Process)
    }
}

impl Runner<'_> {
    /// Starts an application that an exception has ended, with the partitions that it had assigned.
    fn restart_for_seek(&mut self, node: NodeId, seek: &Seek, path: &Path) -> Result<(), Stop> {
        let Some(mut assignment) = self.applications.assigned.get(&node).cloned() else {
            let name = self.world.nodes.name(node);
            let problem =
                Problem::new(format!("an exception has ended {name}, so it owns no partition to seek in"));
            let help = "set its `after_exception` to `poll-again` in an earlier `application` step";
            return Err(Stop::Bad((path.clone(), problem.help(help))));
        };
        self.end_closed_consumer(node, path)?;
        if let Some((_, start)) = assignment.iter_mut().find(|(partition, _)| *partition == seek.of.0) {
            *start = seek.to.0;
        }
        self.applications.restarts.after_seek.insert(node, assignment);
        self.start_again(node);
        Ok(())
    }
}

impl Act<Many<String>> for verb::Jstack {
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
        run.stop_reading(node, *command == MemberCommand::Close);
        run.command_member(node, command.clone());
    }
    Ok(())
}

impl Act<Many<String>> for verb::Close {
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

impl Act<Many<String>> for verb::Unsubscribe {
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
