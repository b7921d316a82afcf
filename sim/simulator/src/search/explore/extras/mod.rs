//! Optional features (extras) of a generated scenario, such as a topic deletion. They exercise the step types and
//! client options that the regular faults and workload never use.
//!
//! One generated scenario in three gets one to three extras. Extras use separate random values, so adding them does not
//! change the rest of the scenario. An extra damages a disk only within the plan's budget. Only those of
//! [`lasting`] leave a fault in place during the final recovery period.
//!
//! A scenario gets no extras if the user has supplied the cluster or any settings.

mod clients;
mod cluster;
pub(super) mod disks;
mod lasting;
mod members;
mod rare_paths;
mod topics;
mod transactions;

use super::draw::{Draw, Draws};
use super::extensions::Draft;
use super::heal::any as any_step;
use super::settings::{broker_role, millis};
use super::workload::produce;
use crate::scenarios::cluster::TopicSpec;
use crate::scenarios::condition::{Condition, LeaderIs};
use crate::scenarios::step::{Produce, Step, When};
use crate::scenarios::words::{Destination, Partition, Setting, Span, Table};
use kafka::ids::TopicPartition;
use kafka::messages::ApiKey;
use kafka::time::Micros;

/// A function that adds one extra to a generated scenario. Returns `None`, and changes nothing, if the Kafka release,
/// the profile or the cluster does not allow the feature.
type Extra = fn(&mut Draft<'_>, &Draws, Draw) -> Option<()>;

/// All extras that can be added to a generated scenario. Each extra's random values are derived from its index in this
/// list, so reordering the list changes the generated scenarios.
const EXTRAS: [Extra; 22] = [
    topics::delete_and_recreate,
    topics::add_partitions,
    topics::cancel_reassignment,
    topics::elect_unclean,
    cluster::set_broker,
    cluster::upgrade_feature,
    cluster::replace_voter,
    cluster::shut_down_controller,
    cluster::skew_clock,
    clients::vary_settings,
    clients::fetch_from_followers,
    clients::close_and_resend,
    members::use_threads,
    members::replace_static_member,
    members::subscribe_to_pattern,
    members::pause_seek_and_close,
    members::use_own_assignor,
    transactions::slow_transform,
    transactions::use_tools,
    transactions::abort_abandoned,
    transactions::start_near_last_epoch,
    clients::start_near_last_sequence,
];

/// The extras of the second edition, which are chosen separately. The rule about their order applies to them too.
const FURTHER_EXTRAS: [Extra; 15] = [
    topics::place_replicas,
    topics::reassign_coordinator,
    topics::change_shared_topic,
    cluster::unregister_broker,
    cluster::make_quorum_dynamic,
    clients::seek_by_time,
    members::evict,
    transactions::end_at_coordinator,
    transactions::expire_ids,
    disks::start_with_failed_directory,
    disks::move_there_and_back,
    disks::corrupt_after_failed_start,
    lasting::unreachable_read_replica,
    lasting::hanging_group_leader,
    lasting::very_late_batch,
];

/// The number of the random values that choose among [`FURTHER_EXTRAS`]. Those of each extra follow it.
const FURTHER: u16 = 100;

/// The extras of [`mix_in_rare_paths`]. The list is short, so that a few hundred plans have each of them.
const RARE_PATHS: [Extra; 4] = [
    rare_paths::vary_broker_settings,
    rare_paths::replace_voter,
    rare_paths::fail_coordinator_writes,
    transactions::use_tools,
];

/// The number of the random values that choose among [`RARE_PATHS`].
const RARE: u16 = 200;

/// The timeout of the conditional (`when`) steps that extras add to a plan.
const WAIT: Micros = Micros::from_millis(3_000);

/// Adds one to three extras to one plan in three.
pub(super) fn mix_in(draws: &Draws, plan: &mut Draft<'_>) {
    choose(draws, plan, &EXTRAS, 0);
}

/// Adds one to three of the further extras to one plan in three.
pub(super) fn mix_in_further(draws: &Draws, plan: &mut Draft<'_>) {
    choose(draws, plan, &FURTHER_EXTRAS, FURTHER);
}

/// Adds one to three of the extras for rarely executed code to one plan in three.
pub(super) fn mix_in_rare_paths(draws: &Draws, plan: &mut Draft<'_>) {
    choose(draws, plan, &RARE_PATHS, RARE);
}

/// Adds some of `extras`, whose random values have the numbers after `first`.
fn choose(draws: &Draws, plan: &mut Draft<'_>, extras: &[Extra], first: u16) {
    let draw = draws.of_extra(first, 0);
    if !draw.one_in(0, 3) {
        return;
    }
    let numbered: Vec<(u16, Extra)> = (first + 1..).zip(extras.iter().copied()).collect();
    let mut missing = draw.between(1, 1, 3);
    for (number, extra) in draws.of_extra(first, 1).shuffled(0, &numbered) {
        if missing > 0 && extra(plan, draws, draws.of_extra(number, 0)).is_some() {
            missing -= 1;
        }
    }
}

impl Draft<'_> {
    /// Chooses the start time of an extra. The time is usually close to the scenario's faults. Uses the random values
    /// at indexes 0 to 2 of `draw`.
    fn moment(&self, draw: Draw) -> Micros {
        match draw.in_ten(0, 7) {
            true => {
                Micros(draw.of(1, &self.moments).0.saturating_sub(400_000)) + millis(draw.up_to(2, 2_000))
            }
            false => millis(draw.up_to(2, self.window.0 / 1000)),
        }
    }

    /// Returns the simulated time by which all steps that have been generated so far have run. This is never before the
    /// end of the period in which faults may start.
    fn last_moment(&self) -> Micros {
        self.planned.iter().map(|(at, _)| *at).fold(self.ends_at, Micros::max)
    }

    /// Returns whether the predicate `is` holds for any step of the generated scenario, including the steps nested in
    /// conditional (`when`) steps.
    pub(super) fn has_step(&self, is: fn(&Step) -> bool) -> bool {
        self.planned.iter().any(|(_, step)| any_step(std::slice::from_ref(step), is))
    }

    fn at(&mut self, at: Micros, step: Step) {
        self.ends_at = self.ends_at.max(at + longest_wait(&step));
        self.planned.push((at, step));
    }

    /// Schedules operator commands to run in order, starting at time `at` or as soon afterwards as the given partition
    /// has a leader. The other steps of the scenario do not wait for the results of these commands.
    fn operate(&mut self, at: Micros, of: TopicPartition, steps: Vec<Step>) {
        self.at(at, when(has_leader(of), Micros::ZERO, steps));
    }

    /// Chooses one of the partitions that the workload writes to. Returns the partition and its replicas.
    fn partition(&self, draw: Draw, place: usize) -> (TopicPartition, Vec<i32>) {
        draw.of(place, &self.shape.partitions)
    }

    /// Returns a scenario step that produces three records to a partition. Their values are `prefix` followed by 1, 2
    /// and 3.
    fn records(&self, to: TopicPartition, prefix: &str) -> Produce {
        let values = Some((1..=3).map(|number| format!("{prefix}{number}")).collect());
        Produce { to: Destination(to), key: None, values, ..produce(&self.shape, 0, 0) }
    }

    /// Adds a topic with one partition, which the workload does not write to.
    fn add_topic(&mut self, name: &str, replicas: Vec<i32>, settings: Table<Setting>) -> TopicPartition {
        let spec = TopicSpec { assignment: Some(vec![replicas]), settings, ..TopicSpec::default() };
        self.cluster
            .topics
            .add(name.to_owned(), spec)
            .expect("no other part of a plan has a topic with this name");
        TopicPartition::new(name, 0)
    }

    /// Returns whether the simulated Kafka release supports the given version of a protocol API, or a newer one.
    fn has_api(&self, api: ApiKey, version: i16) -> bool {
        api.newest_version(self.era.release).is_some_and(|newest| newest >= version)
    }
}

/// Returns `Some(())` if `condition` is true, and otherwise `None`. With this, `require(condition)?` returns early from
/// a function whose precondition is not met.
fn require(condition: bool) -> Option<()> {
    condition.then_some(())
}

/// Returns a `when` step that waits until `condition` is true, then waits for the duration `after`, and then runs
/// `steps`.
fn when(condition: Condition, after: Micros, steps: Vec<Step>) -> Step {
    let after = (after > Micros::ZERO).then_some(Span(after));
    Step::When(When { condition, within: Some(Span(WAIT)), after, steps })
}

/// Returns the longest time that a `when` step can wait before it runs its actions. This includes the waits of nested
/// `when` steps.
fn longest_wait(step: &Step) -> Micros {
    let Step::When(when) = step else { return Micros::ZERO };
    let own =
        [when.within, when.after].into_iter().flatten().fold(Micros::ZERO, |sum, Span(span)| sum + span);
    own + when.steps.iter().map(longest_wait).max().unwrap_or(Micros::ZERO)
}

pub(super) fn has_leader(of: TopicPartition) -> Condition {
    Condition::Leader(LeaderIs { of: Partition(of), is: None, epoch: None })
}
