//! Refuses the steps that Trial cannot play as Kafka would, where only the state of the run shows that.
//!
//! Settings that Trial does not model are found before the run. A stored file is played on in both cases, and its run
//! is not judged.

use super::{Runner, Stop};
use crate::base::nodes::{Process, Status};
use crate::language::syntax::problem::Problem;
use crate::language::syntax::source::Path;
use kafka::command::{MemberCommand, NodeCommand};
use kafka::consumer::Consumer;
use kafka::ids::{NodeId, Topic};
use kafka::messages::ApiKey;
use kafka::rules::Rule;
use kafka::rules::controller::reassignment_tool::ReassignmentTool;

/// The largest drift of a client's clock, which changes its timeouts by 0.1 %. NTP slews a clock by half as much.
const LARGEST_CLIENT_DRIFT: i64 = 1_000;

/// The characters that a broker appends to the name of a directory to delete: a dot, a UUID and `-delete`.
const DELETED_SUFFIX: usize = 1 + 32 + 7;

const ONLY_TIMESTAMPS: &str =
    "to change only the timestamps that the client uses, write `step_clock` with `\"timestamps_only\": true`";

impl Runner<'_> {
    fn refuse(&mut self, path: &Path, problem: Problem) -> Result<(), Stop> {
        let reason =
            self.ready.parsed.unmodelled(problem).map_err(|problem| Stop::Bad((path.clone(), problem)))?;
        self.unmodelled.get_or_insert_with(|| self.ready.place((path.clone(), reason)));
        Ok(())
    }

    /// Refuses a jump of a client's wall clock that a Java client would notice. It measures its timeouts with that
    /// clock, and a simulated client does not.
    pub(super) fn check_clock_jump(&mut self, node: NodeId, millis: i64, path: &Path) -> Result<(), Stop> {
        let slot = self.world.nodes.slot(node);
        let is_noticed = match &*slot.process {
            _ if millis == 0 || slot.status == Status::Down => false,
            // A jump back delays even an idle producer's next request for metadata, by the length of the jump.
            Process::Producer(producer) => {
                millis < 0 || producer.partitions_of_sends().next().is_some() || !producer.awaits().is_empty()
            }
            Process::Consumer(_) => true,
            _ => false,
        };
        if !is_noticed {
            return Ok(());
        }
        let problem = Problem::new(format!(
            "this jump of the clock of {} would change the timeouts of a Java client, which Trial does not model",
            self.world.nodes.name(node)
        ));
        self.refuse(
            path,
            problem.help(ONLY_TIMESTAMPS).help("to make its timeouts expire, `pause` the client"),
        )
    }

    /// Refuses a drift of a client's wall clock that would noticeably change the timeouts of a Java client.
    pub(super) fn check_clock_drift(&mut self, node: NodeId, drift: i64, path: &Path) -> Result<(), Stop> {
        if !self.world.nodes.slot(node).process.is_client() || drift.abs() <= LARGEST_CLIENT_DRIFT {
            return Ok(());
        }
        let problem = Problem::new(format!(
            "this drift of the clock of {} would change the timeouts of a Java client, which Trial does not model",
            self.world.nodes.name(node)
        ));
        let expected = format!("expected at most {LARGEST_CLIENT_DRIFT} parts per million for a client");
        self.refuse(path, problem.help(expected).help(ONLY_TIMESTAMPS))
    }

    /// Refuses a change between a pattern and topic names, for which Java's `subscribe` throws.
    pub(super) fn check_subscription(
        &mut self,
        node: NodeId,
        command: &MemberCommand,
        path: &Path,
    ) -> Result<(), Stop> {
        let is_pattern = |command: &MemberCommand| matches!(command, MemberCommand::SubscribeToPattern(_));
        let has_ended = self.consumer(node).is_some_and(Consumer::has_ended);
        let before = self.applications.subscribed.get(&node).filter(|_| !has_ended);
        if before.is_none_or(|before| is_pattern(before) == is_pattern(command)) {
            return Ok(());
        }
        let consumer = self.world.nodes.name(node);
        let problem = Problem::new(format!(
            "{consumer} changes between topic names and a pattern, for which Kafka's consumer throws \
             IllegalStateException"
        ));
        let help = format!("write `{{ \"unsubscribe\": \"{consumer}\" }}` before this step");
        self.refuse(path, problem.help(help))
    }

    /// Refuses a jump of the clocks of `brokers` while one has an active segment without a timestamp. Kafka rolls such
    /// a segment by the wall clock, and Trial by the monotonic one.
    pub(super) fn check_aging(&mut self, brokers: &[NodeId], path: &Path) -> Result<(), Stop> {
        let without_timestamp = brokers
            .iter()
            .filter_map(|node| self.world.nodes.broker(*node))
            .flat_map(|broker| broker.partitions().into_iter().filter_map(|of| broker.replica(of)))
            .find(|replica| replica.log.active_segment().first_timestamp.is_some_and(|first| first.0 < 0))
            .map(|replica| replica.log.partition());
        let Some(partition) = without_timestamp else { return Ok(()) };
        let problem = Problem::new(format!(
            "the active segment of {partition} has no timestamp, and Trial does not age it when the clock jumps"
        ));
        self.refuse(path, problem.help("wait with `run_for`, or send records with timestamps"))
    }

    /// Refuses the commands of an admin tool that Trial would not carry out as Kafka does.
    pub(super) fn check_admin_command(&mut self, command: &NodeCommand, path: &Path) -> Result<(), Stop> {
        match command {
            NodeCommand::ReassignPartitions(_) => self.check_reassignment(path),
            NodeCommand::DeleteTopic(topic) => self.check_deletion(*topic, path),
            _ => Ok(()),
        }
    }

    /// Refuses to delete a topic whose directories cannot be renamed, in the releases before log directories could
    /// fail. Their brokers keep trying, and simulated ones would halt.
    fn check_deletion(&mut self, topic: Topic, path: &Path) -> Result<(), Stop> {
        if ApiKey::DescribeLogDirs.newest_version(self.era.release).is_some() {
            return Ok(());
        }
        let mut partitions = self.world.nodes.control_plane().partitions();
        partitions.retain(|partition| partition.topic == topic);
        let rule = self.era.rules.long_topic_name;
        if partitions.iter().all(|partition| rule.fits(partition.to_string().len() + DELETED_SUFFIX)) {
            return Ok(());
        }
        let problem = Problem::new(format!(
            "Kafka {} cannot delete a topic with such a long name, and Trial does not model its attempts",
            self.era
        ));
        self.refuse(path, problem.help("use a name of at most 200 characters, or a release from 1.0 on"))
    }

    /// Refuses a reassignment whose result depends on a tool that the scenario does not name: the admin client
    /// accepts it beside a running one, and the script of the same release does not.
    fn check_reassignment(&mut self, path: &Path) -> Result<(), Stop> {
        let depends_on_tool = self.era.rules.reassignment_tool.differs_from_script(self.era.release)
            && !self.ready.chooses_rule(ReassignmentTool::NAME)
            && self.world.nodes.control_plane().is_moving();
        if !depends_on_tool {
            return Ok(());
        }
        let problem = Problem::new(format!(
            "another reassignment is running, so kafka-reassign-partitions.sh of Kafka {} would refuse this one, \
             although the admin client would not",
            self.era
        ));
        let rule = ReassignmentTool::NAME;
        let help = format!(
            "say which one is used: set the rule `{rule}` to `znode` for the script, or to `admin-api`"
        );
        self.refuse(path, problem.help(help))
    }
}
