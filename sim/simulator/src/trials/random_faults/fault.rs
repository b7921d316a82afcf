//! The steps that start and end each fault, given its target.

use crate::language::grammar::step::{
    Between, Cut, Delay, Fault as DiskFault, LogDirFault, Messages, PartitionsOf, PowerOff, SkewClock,
    SlowCpu, SlowLink, Step, SurvivesWord,
};
use crate::language::grammar::words::{Many, Partition, Role, Share, Span};
use crate::trials::budget::Budget;
use crate::trials::shape::{broker_role, millis};
use crate::trials::steps::{by, disk, heal_links, log_dir, processing, slow_link};
use crate::trials::workload::Planned;
use kafka::time::Micros;

/// A fault of given nodes or messages. The user of a fault chooses when it starts and ends.
#[derive(Clone)]
pub struct Fault {
    pub start: Vec<Step>,
    /// Empty for a fault from which the cluster recovers by itself.
    pub end: Vec<Step>,
}

/// A way to take a node out of service, such as [`Fault::kill`].
pub type Stop = fn(&Role) -> Fault;

/// All that a power failure may leave of the unflushed data.
pub const SURVIVALS: [SurvivesWord; 4] =
    [SurvivesWord::Nothing, SurvivesWord::SomePrefix, SurvivesWord::AnySubset, SurvivesWord::TornTail];

/// The parts per million by which a clock may run too fast or too slow.
pub const SKEWS: [i64; 4] = [-500_000, -50_000, 50_000, 500_000];

impl Fault {
    pub fn new(start: Step, end: Step) -> Fault {
        Fault { start: vec![start], end: vec![end] }
    }

    pub fn momentary(step: Step) -> Fault {
        Fault { start: vec![step], end: Vec::new() }
    }

    /// Returns faults that start together and end together.
    pub fn all(faults: impl IntoIterator<Item = Fault>) -> Fault {
        let mut all = Fault { start: Vec::new(), end: Vec::new() };
        for fault in faults {
            all.start.extend(fault.start);
            all.end.extend(fault.end);
        }
        all
    }

    /// Ends the fault with one step for each node that it may have hit. A role such as a partition's leader means
    /// another node by then. A run skips the steps that have no effect.
    pub fn ended_on(mut self, nodes: &[Role]) -> Fault {
        let verb: fn(Role) -> Step = match self.end.first() {
            Some(Step::Restart(_)) => Step::restart,
            Some(Step::Resume(_)) => Step::Resume,
            _ => unreachable!("only a fault that stops a node has several candidates"),
        };
        self.end = nodes.iter().cloned().map(verb).collect();
        self
    }

    /// Returns the steps, each with its time.
    pub fn between(self, starts: Micros, ends: Micros) -> Vec<Planned> {
        let start = self.start.into_iter().map(|step| (starts, step));
        start.chain(self.end.into_iter().map(|step| (ends, step))).collect()
    }

    pub fn kill(node: &Role) -> Fault {
        Fault::new(Step::Kill(node.clone()), Step::restart(node.clone()))
    }

    /// Kills a broker, and spares the wait for its session to expire.
    pub fn kill_and_fence(broker: &Role) -> Fault {
        Fault::all([Fault::kill(broker), Fault::fence(broker)])
    }

    pub fn pause(node: &Role) -> Fault {
        Fault::new(Step::Pause(node.clone()), Step::Resume(node.clone()))
    }

    pub fn shut_down(node: &Role) -> Fault {
        Fault::new(Step::Shutdown(node.clone().into()), Step::restart(node.clone()))
    }

    pub fn fence(broker: &Role) -> Fault {
        Fault::momentary(Step::Fence(broker.clone()))
    }

    pub fn expire_session(broker: &Role) -> Fault {
        Fault::momentary(Step::ExpireSession(broker.clone()))
    }

    /// Cuts the power of a broker, unless too many machines would lose data.
    pub fn power_off(id: i32, survives: SurvivesWord, budget: &mut Budget) -> Option<Fault> {
        budget.may_damage(id as u32).then(|| Fault::lose_power(&broker_role(id), survives))
    }

    /// Cuts the power of a node. Only a KRaft controller needs no budget for that, because a voter flushes before it
    /// acknowledges.
    pub(super) fn lose_power(node: &Role, survives: SurvivesWord) -> Fault {
        Fault::new(Step::PowerOff(PowerOff { node: node.clone(), survives }), Step::restart(node.clone()))
    }

    /// Kills a node, and gives it an empty disk.
    pub fn replace_disk(node: &Role) -> Fault {
        Fault::all([Fault::kill(node), Fault::momentary(disk(node, DiskFault::Wipe))])
    }

    /// Breaks or fills the disk of a broker, which then exits.
    pub fn fail_disk(broker: &Role, how: DiskFault) -> Fault {
        let end = vec![disk(broker, DiskFault::Repaired), Step::restart(broker.clone())];
        Fault { start: vec![disk(broker, how)], end }
    }

    /// Breaks or fills one log directory. A broker uses it again only after a restart, so the fault ends with a crash.
    pub fn fail_directory(broker: &Role, directory: &str, how: LogDirFault) -> Fault {
        let end = vec![log_dir(broker, directory, LogDirFault::Repaired), Step::Kill(broker.clone())];
        Fault { start: vec![log_dir(broker, directory, how)], end }
    }

    pub fn slow_disk(node: &Role, factor: u32) -> Fault {
        Fault::new(disk(node, DiskFault::Slow(factor)), disk(node, DiskFault::Slow(1)))
    }

    pub fn slow_cpu(node: &Role, factor: u32) -> Fault {
        let slow = |factor| Step::SlowCpu(SlowCpu { node: node.clone(), factor });
        Fault::new(slow(factor), slow(1))
    }

    pub fn skew_clock(node: &Role, parts_per_million: i64) -> Fault {
        let skew = |parts_per_million| Step::SkewClock(SkewClock { node: node.clone(), parts_per_million });
        Fault::new(skew(parts_per_million), skew(0))
    }

    pub fn cut(from: Vec<Role>, to: Vec<Role>, one_way: bool) -> Fault {
        let cut = Cut { one_way, ..Cut::between(Many(from.clone()), Many(to.clone())) };
        Fault::new(Step::Cut(cut), heal_links(from, to))
    }

    pub fn slow_down(link: SlowLink) -> Fault {
        let normal = Span(millis(1));
        let restored =
            SlowLink { latency: Some(normal), jitter: link.jitter.map(|_| normal), ..link.clone() };
        Fault::new(Step::SlowLink(link), Step::SlowLink(restored))
    }

    /// Makes links lose this many of a million packets.
    pub fn lose_packets(from: Vec<Role>, to: Vec<Role>, one_way: bool, per_million: u32) -> Fault {
        let link = SlowLink { latency: None, one_way, ..slow_link(from, to, 0, None) };
        let with_loss = |loss| Step::SlowLink(SlowLink { loss: Some(Share(loss)), ..link.clone() });
        Fault::new(with_loss(per_million), with_loss(0))
    }

    pub fn reset(one: &Role, other: &Role) -> Fault {
        Fault::momentary(Step::Reset(Between { between: [one.clone(), other.clone()] }))
    }

    pub fn hold(messages: Messages) -> Fault {
        Fault::intercept(messages, Step::Hold)
    }

    /// Drops messages, which breaks their connections.
    pub fn lose(messages: Messages) -> Fault {
        Fault::intercept(messages, Step::Drop)
    }

    pub fn delay(messages: Messages, milliseconds: u64) -> Fault {
        Fault::intercept(messages, |messages| Step::Delay(Delay::of(messages, Span(millis(milliseconds)))))
    }

    /// A filter without a name has no end, so it should have a count.
    fn intercept(messages: Messages, verb: impl FnOnce(Messages) -> Step) -> Fault {
        let end = Vec::from_iter(messages.name.clone().map(Step::Release));
        Fault { start: vec![verb(messages)], end }
    }

    /// Makes a member take some milliseconds for each record.
    pub fn slow_member(member: &str, each: u64) -> Fault {
        Fault::new(processing(member, each), processing(member, 5))
    }

    pub fn stop_polling(member: &str) -> Fault {
        Fault::new(Step::StopPolling(by(member)), Step::PollAgain(by(member)))
    }

    pub fn pause_partitions(member: &str, of: Many<Partition>) -> Fault {
        let partitions = PartitionsOf { by: by(member), of };
        Fault::new(Step::PauseReading(partitions.clone()), Step::ResumeReading(partitions))
    }
}
