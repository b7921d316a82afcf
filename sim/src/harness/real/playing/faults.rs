//! The steps that disturb processes, links, messages and disks.

use super::player::{AnyRule, MessageStep, Origin, Player, Stop, not_reached};
use crate::harness::real::layout::{NodeKind, container, is_zookeeper};
use crate::harness::real::running::clocks::WallClock;
use crate::harness::real::running::network::{Fate, Rule};
use crate::host::{Signal, Survivors};
use kafka::ids::NodeId;
use kafka::messages::ApiKey;
use simulator::language::grammar::capacity::Machines;
use simulator::language::grammar::step::{Fault, Messages, Step, SurvivesWord};
use simulator::language::grammar::words::{Many, Role};
use std::fs::{self, File};
use std::io::{Read, Seek, SeekFrom, Write};
use std::path::PathBuf;
use std::time::Duration;

const CLOCK_ENDS_TIMEOUTS: &str = "on real Kafka, a jump of the wall clock also changes the timeouts of requests, which it does not in Trial";
const KEEPS_OPEN_FILES: &str =
    "a wiped disk makes open files fail in Trial; the real process was running, and could still use them";

impl Player<'_> {
    pub(super) fn inject(&mut self, step: &Step, origin: &Origin) -> Result<(), Stop> {
        let now = self.cluster.now();
        match step {
            Step::Kill(role) => self.cluster.signal(self.running(role)?, Signal::Kill),
            Step::LoseBroker(role) => {
                let node = self.running(role)?;
                self.cluster.signal(node, Signal::Kill);
                self.service.lost_brokers.push(node);
            }
            Step::Shutdown(shutdown) => {
                let node = self.running(&shutdown.node)?;
                self.cluster.signal(node, Signal::Terminate);
                self.begin_grace_period(node, shutdown.grace_period);
            }
            Step::Resume(role) => self.cluster.signal(self.running(role)?, Signal::Resume),
            Step::Pause(role) => {
                self.remember_positions(self.running(role)?)?;
                let mut partitions = self.cluster.metadata.partitions();
                partitions.retain(|partition| self.ready.names.topics.contains_key(partition.topic.name()));
                let groups = Vec::from_iter(
                    self.cluster.layout.all().filter_map(|node| self.client_setting(node, "group.id")),
                );
                self.cluster.pause(self.running(role)?, &partitions, &groups);
            }
            Step::Restart(restart) => self.restart(self.node(&restart.node)?)?,
            Step::PowerOff(off) => {
                let is_torn = off.survives == SurvivesWord::TornTail;
                let survivors = if is_torn { Survivors::AllButTail } else { Survivors::None };
                self.cluster.power_off(self.node(&off.node)?, survivors)?;
            }
            Step::Cut(cut) => {
                for (from, to) in self.links(&cut.from, &cut.to, cut.one_way)? {
                    self.cluster.set_cut(from, to, Some(cut.kind()));
                }
            }
            Step::Heal(link) => {
                for (from, to) in self.links(&link.from, &link.to, false)? {
                    self.cluster.set_cut(from, to, None);
                }
            }
            Step::SlowLink(slow) => {
                for (from, to) in self.links(&slow.from, &slow.to, slow.one_way)? {
                    let shape = &mut self.cluster.network.link(from, to).shape;
                    shape.latency = slow.latency.map_or(shape.latency, |span| span.0);
                    shape.jitter = slow.jitter.map_or(shape.jitter, |span| span.0);
                    shape.bytes_per_second = slow.bandwidth.or(shape.bytes_per_second);
                }
            }
            Step::Reset(reset) => {
                for one in self.cluster.layout.meant_by(self.node(&reset.between[0])?) {
                    for other in self.cluster.layout.meant_by(self.node(&reset.between[1])?) {
                        self.cluster.network.reset(one, other, now);
                    }
                }
            }
            Step::Hold(messages) => self.add_rule(messages, Fate::Hold, origin)?,
            Step::Drop(messages) => self.add_rule(messages, Fate::Drop, origin)?,
            Step::Delay(delay) => self.add_rule(&delay.messages(), Fate::Delay(delay.by.0), origin)?,
            Step::Release(name) => {
                for earlier in self
                    .message_steps
                    .iter()
                    .filter(|earlier| name == "all" || earlier.name.as_ref() == Some(name))
                {
                    match earlier.rule {
                        AnyRule::OfNetwork(rule) => self.cluster.network.release(rule, now),
                        AnyRule::OfPrograms(rule) => {
                            self.service.programs.request_faults.remove(rule);
                            self.service.programs.system.remove(rule);
                        }
                    }
                }
            }
            Step::Age(jump) => {
                self.cluster.clocks.aged += jump.millis;
                self.deviations.insert(CLOCK_ENDS_TIMEOUTS);
            }
            Step::StepClock(step) => {
                self.cluster.clocks.of(self.node(&step.node)?).jump(step.by.millis);
                self.deviations.insert(CLOCK_ENDS_TIMEOUTS);
            }
            Step::SkewClock(step) => {
                self.cluster.clocks.of(self.node(&step.node)?).set_drift(step.parts_per_million, now)
            }
            Step::SyncClock(role) => *self.cluster.clocks.of(self.node(role)?) = WallClock::default(),
            Step::Disk(disk) => self.change_disk(self.node(&disk.at)?, &disk.fault)?,
            _ => unreachable!("`{}` was refused before the run", step.verb()),
        }
        Ok(())
    }

    pub(super) fn node(&self, role: &Role) -> Result<NodeId, Stop> {
        self.find(role).map_err(not_reached)
    }

    pub(super) fn restart(&mut self, node: NodeId) -> Result<(), Stop> {
        self.end_closed_consumer(node);
        if self.cluster.is_running(node) {
            return Err(not_reached(format!("{} is still running", self.cluster.layout.name(node))));
        }
        self.grace_periods.remove(&node);
        if let Some(own) = self.applications.get_mut(&node) {
            own.assignment = None;
        }
        Ok(self.start_again(node)?)
    }

    /// Ends the process of a consumer whose application has ended, so that it can start again.
    pub(super) fn end_closed_consumer(&mut self, node: NodeId) {
        if self.cluster.clients.ended.contains(&node) {
            self.cluster.signal(node, Signal::Kill);
        }
    }

    /// Returns the directions between two sides, each as its sender and its receiver.
    fn links(
        &self,
        from: &Many<Role>,
        to: &Many<Role>,
        is_one_way: bool,
    ) -> Result<Vec<(NodeId, NodeId)>, Stop> {
        let layout = self.cluster.layout;
        let nodes = |side: &Many<Role>| -> Result<Vec<NodeId>, Stop> {
            let mut nodes = Vec::new();
            for role in self.ready.names.each_node(&Role::List(side.0.clone()))? {
                // A scenario for both kinds of cluster names ZooKeeper, and then means the KRaft controllers.
                if layout.has_quorum && is_zookeeper(&role) {
                    nodes.extend(layout.select(NodeKind::is_voter));
                } else {
                    nodes.extend(layout.meant_by(self.node(&role)?));
                }
            }
            Ok(nodes)
        };
        let mut links = Vec::new();
        for sender in nodes(from)? {
            for receiver in nodes(to)?.into_iter().filter(|receiver| *receiver != sender) {
                links.push((sender, receiver));
                if !is_one_way {
                    links.push((receiver, sender));
                }
            }
        }
        Ok(links)
    }

    fn add_rule(&mut self, messages: &Messages, fate: Fate, origin: &Origin) -> Result<(), Stop> {
        let client = messages.from.as_ref().map(|role| self.node(role)).transpose()?;
        let rule = Rule {
            api: messages.api.as_deref().and_then(ApiKey::called),
            clients: client.map(|node| self.cluster.layout.meant_by(node)),
            server: messages.to.as_ref().map(|role| self.node(role)).transpose()?,
            is_for_responses: messages.response,
            left: messages.count.unwrap_or(u32::MAX),
            fate,
        };
        let rule = AnyRule::OfNetwork(self.cluster.network.add_rule(rule));
        self.message_steps.push(MessageStep { name: messages.name.clone(), rule, origin: origin.clone() });
        Ok(())
    }

    pub(super) fn set_segment_cost(&mut self, machines: &Machines) -> Result<(), Stop> {
        let cost = machines.costs.segment.expect("`machines` without this cost was refused before the run");
        let brokers = match &machines.of {
            Some(Many(roles)) => {
                let each = self.each_node(&Role::List(roles.clone()))?;
                each.iter().map(|role| self.node(role)).collect::<Result<_, _>>()?
            }
            None => self.cluster.layout.select(NodeKind::is_broker),
        };
        for broker in brokers {
            self.cluster.segment_costs.insert(broker, Duration::from_nanos(cost.0));
        }
        Ok(())
    }

    fn change_disk(&mut self, node: NodeId, fault: &Fault) -> Result<(), Stop> {
        match fault {
            Fault::WrittenBack => self.cluster.host.sync_disk(container(node)),
            Fault::Wipe => {
                if self.cluster.is_running(node) {
                    self.deviations.insert(KEEPS_OPEN_FILES);
                }
                // The new files can get the inodes of the old ones, whose writes a power failure must not undo.
                self.cluster.host.sync_disk(container(node));
                self.cluster.launcher.replace_disk(node, self.cluster.now().0)?;
            }
            Fault::Slow(1) => {}
            Fault::Slow(_) => return Err(not_reached("a real disk cannot be made slow".to_owned())),
            Fault::Lose(file) => fs::remove_file(self.file(node, file)?)?,
            Fault::Rot(rot) => {
                let mut file = File::options().read(true).write(true).open(self.file(node, &rot.file)?)?;
                let position =
                    u64::try_from(rot.position).map_or(SeekFrom::End(rot.position), SeekFrom::Start);
                let mut byte = [0];
                if file.seek(position).and_then(|_| file.read_exact(&mut byte)).is_err() {
                    return Err(not_reached(format!("{} has no byte at {}", rot.file, rot.position)));
                }
                file.seek(position)?;
                file.write_all(&[byte[0] ^ 1])?;
            }
            _ => unreachable!("the fault was refused before the run"),
        }
        Ok(())
    }

    /// The path was checked before the run, so it cannot lead out of a log directory.
    fn file(&self, node: NodeId, path: &str) -> Result<PathBuf, Stop> {
        let mut places =
            self.cluster.launcher.log_directories(node).into_iter().map(|directory| directory.join(path));
        places
            .find(|place| place.is_file())
            .ok_or_else(|| not_reached(format!("{} has no file {path}", self.cluster.layout.name(node))))
    }
}
