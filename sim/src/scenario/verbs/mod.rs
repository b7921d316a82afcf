//! What a step can do: a row for each verb, and one `impl Verb` in the file of its subject.
//!
//! To add a verb, write its row in `verbs!` and implement [`Verb`] for it: how it is checked, and what it does. Its argument is
//! a type of the same file, or one that other verbs use, too. The schema, `trial help verbs` and the page of scenarios print
//! the comment above the row.

pub(in crate::scenario) mod admin;
pub(in crate::scenario) mod applications;
pub(in crate::scenario) mod author;
pub(in crate::scenario) mod disks;
pub(in crate::scenario) mod groups;
pub(in crate::scenario) mod links;
pub(in crate::scenario) mod machines;
pub(in crate::scenario) mod messages;
pub(in crate::scenario) mod operators;
mod processes;
pub(in crate::scenario) mod quorum;
pub(in crate::scenario) mod time;
mod transaction_tools;
pub(in crate::scenario) mod transactions;

use super::check::effects::Whole;
use super::check::settings::OfTopics;
use super::check::size::Size;
use super::check::worlds::Cluster;
use super::condition::{Condition, TransactionStateWord};
use super::names::Names;
use super::problem::Problem;
use super::run::{At, InVain, Needs, Runner, Stop};
use super::source::{Found, Path};
use super::step::{Sentence, may_miss_beside};
use super::words::{Many, Partition, Role, Span, Table};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

// What verbs are said with.
pub use {
    admin::*, applications::*, disks::*, groups::*, links::*, machines::*, messages::*, operators::*,
    quorum::*, time::*, transactions::*,
};

/// What kind of step a verb makes.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum Kind {
    /// It tells the reader something, or makes sure of it.
    Words,
    /// An application goes about its work.
    Application,
    /// An operator uses a tool, and is answered.
    Operator,
    /// Something breaks or stands still, or goes on.
    Fault,
    /// Time passes.
    Time,
    /// It waits for its moment while the scenario goes on.
    Trigger,
}

/// All that Trial knows of a verb. Only [`Verb::check`] and [`Verb::act`] are required.
///
/// Before a run every step is asked for its names, then checked. In a run each step is asked at its moment whether it would
/// change anything, and carried out; later Trial looks whether it had an effect.
#[allow(unused_variables)]
pub(in crate::scenario) trait Verb<Argument> {
    /// Collects the names that it gives, and who does it.
    fn names(argument: &Argument, names: &mut Names, path: &Path) -> Result<(), Found> {
        Ok(())
    }

    /// Whether it can be carried out: whoever and whatever it mentions exists, and its numbers are within limits.
    fn check(argument: &Argument, names: &Names, path: &Path) -> Result<(), Found>;

    /// Whether there is such a thing in a release and its kind of cluster. If not, the problem names what is there instead.
    fn exists(argument: &Argument, cluster: &Cluster<'_>) -> Result<(), Problem> {
        Ok(())
    }

    /// The conditions that it awaits or demands.
    fn conditions(argument: &Argument) -> &[Condition] {
        &[]
    }

    /// Adds what it asks for to the size of the scenario, which has limits.
    fn size(argument: &Argument, size: &mut Size, names: &Names, path: &Path) -> Result<(), Found> {
        Ok(())
    }

    /// Whether the release knows the settings that it gives to topics.
    fn settings(argument: &Argument, topics: &mut OfTopics<'_>, path: &Path) -> Result<(), Found> {
        Ok(())
    }

    /// Whether it can have an effect, as far as that is known before a run.
    fn effect(argument: &Argument, whole: &Whole<'_>, path: &Path) -> Result<(), Found> {
        Ok(())
    }

    /// Whether it has an effect only if time passes after it.
    fn needs_time(argument: &Argument) -> bool {
        true
    }

    /// Looks at the earlier steps that it ends or undoes: they must have had an effect by now.
    fn ends(argument: &Argument, run: &Runner<'_>, earlier: &mut InVain) {}

    /// Why it would change nothing at this moment; `None` if it would.
    fn idle(argument: &Argument, run: &Runner<'_>) -> Option<String> {
        None
    }

    /// Carries it out, with a heading in the story.
    fn act(argument: &Argument, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop>;

    /// What must happen after it, so that it has an effect.
    fn needs(argument: &Argument, run: &Runner<'_>, at: &At<'_>) -> Option<Needs> {
        Some(Needs::Time)
    }
}

/// Declares the verbs: each with its argument, its word in files, and what it is.
macro_rules! verbs {
    ($($(#[$about:meta])* $verb:ident($argument:ty) = $word:literal, $kind:ident;)*) => {
        /// One step.
        #[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
        #[serde(remote = "Self")]
        #[schemars(transform = may_miss_beside)]
        pub enum Step {
            $($(#[$about])* #[serde(rename = $word)] $verb($argument),)*
            /// A step that may come to nothing: `"may_miss": true` stands beside its verb.
            #[serde(skip)]
            MayMiss(Box<Step>),
        }

        /// The verbs by themselves: what each does stands where `Verb` is implemented for it.
        mod verb {
            $($(#[$about])* pub struct $verb;)*
        }

        impl Step {
            /// Its verb, as files have it.
            pub fn verb(&self) -> &'static str {
                match self.bare() {
                    $(Step::$verb(_) => $word,)*
                    Step::MayMiss(_) => unreachable!("a bare step has a verb"),
                }
            }

            /// What its verb is to a run.
            pub(crate) fn kind(&self) -> Kind {
                match self.bare() {
                    $(Step::$verb(_) => Kind::$kind,)*
                    Step::MayMiss(_) => unreachable!("a bare step has a verb"),
                }
            }
        }

        /// What a step's verb says of it; of one that may come to nothing the same.
        impl Step {
            pub(in crate::scenario) fn names(&self, names: &mut Names, path: &Path) -> Result<(), Found> {
                match self {
                    $(Step::$verb(argument) => verb::$verb::names(argument, names, &path.key($word)),)*
                    Step::MayMiss(step) => step.names(names, path),
                }
            }

            pub(in crate::scenario) fn check(&self, names: &Names, path: &Path) -> Result<(), Found> {
                match self {
                    $(Step::$verb(argument) => verb::$verb::check(argument, names, &path.key($word)),)*
                    Step::MayMiss(step) => step.check(names, path),
                }
            }

            pub(in crate::scenario) fn exists(&self, cluster: &Cluster<'_>) -> Result<(), Problem> {
                match self {
                    $(Step::$verb(argument) => verb::$verb::exists(argument, cluster),)*
                    Step::MayMiss(step) => step.exists(cluster),
                }
            }

            pub(in crate::scenario) fn conditions(&self) -> &[Condition] {
                match self {
                    $(Step::$verb(argument) => verb::$verb::conditions(argument),)*
                    Step::MayMiss(step) => step.conditions(),
                }
            }

            pub(in crate::scenario) fn size(&self, size: &mut Size, names: &Names, path: &Path) -> Result<(), Found> {
                match self {
                    $(Step::$verb(argument) => verb::$verb::size(argument, size, names, &path.key($word)),)*
                    Step::MayMiss(step) => step.size(size, names, path),
                }
            }

            pub(in crate::scenario) fn settings(&self, topics: &mut OfTopics<'_>, path: &Path) -> Result<(), Found> {
                match self {
                    $(Step::$verb(argument) => verb::$verb::settings(argument, topics, &path.key($word)),)*
                    Step::MayMiss(step) => step.settings(topics, path),
                }
            }

            pub(in crate::scenario) fn effect(&self, whole: &Whole<'_>, path: &Path) -> Result<(), Found> {
                match self {
                    $(Step::$verb(argument) => verb::$verb::effect(argument, whole, &path.key($word)),)*
                    Step::MayMiss(step) => step.effect(whole, path),
                }
            }

            pub(in crate::scenario) fn needs_time(&self) -> bool {
                let may = matches!(self.kind(), Kind::Application | Kind::Fault);
                may && match self {
                    $(Step::$verb(argument) => verb::$verb::needs_time(argument),)*
                    Step::MayMiss(step) => step.needs_time(),
                }
            }

            pub(in crate::scenario) fn ends(&self, run: &Runner<'_>, earlier: &mut InVain) {
                match self {
                    $(Step::$verb(argument) => verb::$verb::ends(argument, run, earlier),)*
                    Step::MayMiss(step) => step.ends(run, earlier),
                }
            }

            pub(in crate::scenario) fn idle(&self, run: &Runner<'_>) -> Option<String> {
                match self {
                    $(Step::$verb(argument) => verb::$verb::idle(argument, run),)*
                    Step::MayMiss(step) => step.idle(run),
                }
            }

            pub(in crate::scenario) fn act(&self, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
                match self {
                    $(Step::$verb(argument) => verb::$verb::act(argument, run, at),)*
                    Step::MayMiss(step) => step.act(run, at),
                }
            }

            pub(in crate::scenario) fn needs(&self, run: &Runner<'_>, at: &At<'_>) -> Option<Needs> {
                match self {
                    $(Step::$verb(argument) => verb::$verb::needs(argument, run, at),)*
                    Step::MayMiss(step) => step.needs(run, at),
                }
            }
        }
    };
}

verbs! {
    /// A sentence of the story.
    Say(Sentence) = "say", Words;
    /// A question to the reader, before the turn of the story.
    Ask(Sentence) = "ask", Words;
    /// Its answer, where it is resolved.
    Answer(Sentence) = "answer", Words;
    /// An application sends records.
    Produce(Produce) = "produce", Application;
    /// An application reads partitions from now on, and no others.
    Consume(Consume) = "consume", Application;
    /// Consumers are in their group from now on, and read topics.
    Subscribe(Subscribe) = "subscribe", Application;
    /// What applications do with the records they are given, from now on.
    Process(Process) = "process", Application;
    /// Applications of consumers in groups are busy with something else, and do not poll.
    StopPolling(Many<String>) = "stop_polling", Fault;
    /// Applications that had stopped polling poll again.
    PollAgain(Many<String>) = "poll_again", Fault;
    /// Applications pause some partitions: their consumers go on polling, and get no records of these (`pause`).
    PauseReading(PartitionsOf) = "pause_reading", Fault;
    /// Applications resume partitions that they have paused (`resume`).
    ReadOn(PartitionsOf) = "read_on", Fault;
    /// An application sends its consumer to another position.
    Seek(Seek) = "seek", Application;
    /// The story shows what the threads of consumers in groups do at this moment, as `jstack` would.
    Jstack(Many<String>) = "jstack", Application;
    /// Clients are closed in order. A consumer leaves its group. A producer sends what it has, and its process ends; from 2.3 on it
    /// aborts an open transaction.
    Close(Many<String>) = "close", Fault;
    /// Consumers in groups leave without a commit, and read nothing until they subscribe again.
    Unsubscribe(Many<String>) = "unsubscribe", Fault;
    /// Steady traffic, besides what follows.
    Workload(Workload) = "workload", Application;
    /// An application sends again every record that it has no answer for.
    Resend(Role) = "resend", Application;
    /// An application reads a topic and writes another, exactly once: offsets and results are in one transaction.
    Transform(Transform) = "transform", Application;
    /// Transactional producers take their `transactional.id`, and fence whoever has had it before (`initTransactions`).
    Init(Many<String>) = "init", Application;
    /// Transactional producers begin a transaction (`beginTransaction`).
    Begin(Many<String>) = "begin", Application;
    /// A producer commits offsets of a group with its transaction (`sendOffsetsToTransaction`).
    SendOffsets(SendOffsets) = "send_offsets", Application;
    /// Producers commit their transactions (`commitTransaction`).
    Commit(Many<String>) = "commit", Application;
    /// Producers abort their transactions (`abortTransaction`).
    Abort(Many<String>) = "abort", Application;
    /// An operator creates a topic.
    CreateTopic(CreateTopic) = "create_topic", Operator;
    /// An operator adds partitions to a topic.
    AddPartitions(AddPartitions) = "add_partitions", Operator;
    /// An operator changes settings of a topic.
    Set(SetTopic) = "set", Operator;
    /// An operator deletes a topic.
    DeleteTopic(DeleteTopic) = "delete_topic", Operator;
    /// An operator deletes the records of a partition below an offset.
    DeleteRecords(DeleteRecords) = "delete_records", Operator;
    /// An operator lists the transactional ids: they must be these, in these states (from 3.0 on).
    ListTransactions(Table<TransactionStateWord>) = "list_transactions", Operator;
    /// An operator asks the coordinator of a transactional id for its state and partitions (from 3.0 on).
    DescribeTransaction(String) = "describe_transaction", Operator;
    /// An operator asks the leader of a partition for its producers and their open transactions (from 3.0 on).
    DescribeProducers(Partition) = "describe_producers", Operator;
    /// An operator ends the oldest transaction that is open in a partition, as one does that hangs (from 3.0 on).
    AbortTransaction(Partition) = "abort_transaction", Operator;
    /// An operator asks for the election of preferred leaders.
    ElectPreferred(Many<Partition>) = "elect_preferred", Operator;
    /// An operator asks for a leader of partitions that have none: any live replica, even if records are lost (from 2.4 on).
    ElectUnclean(Many<Partition>) = "elect_unclean", Operator;
    /// An operator moves partitions: partition to broker ids, preferred leader first.
    Reassign(Table<Vec<i32>>) = "reassign", Operator;
    /// An operator cancels the moves of partitions (from 2.4 on).
    CancelReassignment(Many<Partition>) = "cancel_reassignment", Operator;
    /// An operator lists the partitions that move: they must be these (from 2.4 on).
    ListReassignments(Vec<Partition>) = "list_reassignments", Operator;
    /// An operator changes settings of brokers that run, in clusters without ZooKeeper.
    SetBroker(SetBroker) = "set_broker", Operator;
    /// An operator changes the level of a feature, as after an upgrade.
    SetFeature(SetFeature) = "set_feature", Operator;
    /// An operator makes a controller a voter of the quorum.
    AddVoter(ChangeVoter) = "add_voter", Operator;
    /// An operator takes a controller's vote away: the one that the quorum knows, whatever disk the controller has now.
    RemoveVoter(ChangeVoter) = "remove_voter", Operator;
    /// Somebody deletes a znode by hand.
    DeleteZnode(String) = "delete_znode", Operator;
    /// SIGKILL: memory goes, the page cache stays.
    Kill(Role) = "kill", Fault;
    /// A node that is down starts.
    Restart(Role) = "restart", Fault;
    /// The machine loses power: memory goes, and with it what was not flushed.
    PowerOff(PowerOff) = "power_off", Fault;
    /// SIGSTOP, or a long garbage collection.
    Pause(Role) = "pause", Fault;
    /// SIGCONT.
    Resume(Role) = "resume", Fault;
    /// Everything a node does costs so many times as much CPU time.
    SlowCpu(SlowCpu) = "slow_cpu", Fault;
    /// SIGTERM: a controlled shutdown.
    Shutdown(Role) = "shutdown", Fault;
    /// A broker counts as dead, as if it had been silent too long: its ZooKeeper session ends, or the controller of the quorum
    /// fences it.
    Fence(Role) = "fence", Fault;
    /// ZooKeeper ends a node's session, as if it had been silent too long.
    ExpireSession(Role) = "expire_session", Fault;
    /// A wall clock jumps.
    StepClock(StepClock) = "step_clock", Fault;
    /// A wall clock runs too fast or too slow.
    SkewClock(SkewClock) = "skew_clock", Fault;
    /// NTP sets a wall clock right: it shows the true time, and runs at the right speed.
    SyncClock(Role) = "sync_clock", Fault;
    /// Nodes are cut off from each other: no message gets through.
    Cut(Cut) = "cut", Fault;
    /// A cut link works again.
    Heal(Link) = "heal", Fault;
    /// Connections between two nodes break.
    Reset(Between) = "reset", Fault;
    /// A link becomes slow, or fast again.
    SlowLink(SlowLink) = "slow_link", Fault;
    /// Messages wait until released, and what follows on their connection with them.
    Hold(Messages) = "hold", Fault;
    /// Messages are late.
    Delay(Delay) = "delay", Fault;
    /// Messages are lost.
    Drop(Messages) = "drop", Fault;
    /// A hold, delay or drop ends: by its name (`as`), or `all`.
    Release(String) = "release", Fault;
    /// A disk fails, or works again.
    Disk(DiskStep) = "disk", Fault;
    /// Time passes.
    RunFor(Span) = "run_for", Time;
    /// Time passes until a condition holds.
    RunUntil(RunUntil) = "run_until", Time;
    /// What must be so now, or the scenario has failed to reach the moment it is about.
    Expect(Many<Condition>) = "expect", Words;
    /// From now on: at the first event after which the condition holds, or some time later, these steps are done, once.
    When(When) = "when", Trigger;
}
