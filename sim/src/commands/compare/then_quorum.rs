//! Parses the recorded state of a real KRaft cluster: the quorum, broker registrations, the metadata log and partition
//! states.
//!
//! The real cluster was already running before the recording started, so its quorum epochs and broker epochs cannot be
//! compared directly with the simulator's. For a controller, the comparison only checks whether it has the highest
//! epoch in the quorum. Broker epochs in metadata records are ignored.

use super::facts::{self, About, NOTHING};
use super::metadata_log::Appended;
use super::reader::At;
use super::seen;
use super::seen::{Kind, Seen, Whole};
use simulator::language::syntax::problem::Found;

/// Parses the KRaft-only fields of `then`, such as the broker registrations. In a recording of a real cluster, `then`
/// is the cluster state that was observed after a step.
pub(super) fn read(at: &At<'_>, seen: &mut Seen) -> Result<(), Found> {
    if let Some(registrations) = at.get("registrations") {
        for (id, one) in registrations.entries()? {
            one.only(&["brokerEpoch", "fenced", "inControlledShutdown"])?;
            let is = |key: &str| one.get(key).map_or(Ok(false), |yes| yes.yes_or_no());
            seen.add(
                About::Registration(number(id, &one)?),
                registration(is("fenced")?, is("inControlledShutdown")?),
                &one,
            );
        }
    }
    if let Some(states) = at.get("states") {
        seen.whole(Whole::All(Kind::Agreed));
        for (name, one) in states.entries_that_are_set()? {
            seen.add(About::Agreed(one.partition_called(name)?), state(&one)?, &one);
        }
    }
    if let Some(quorum) = at.get("quorum") {
        self::quorum(&quorum, seen)?;
        // If a recording of a KRaft cluster has the key `replicas`, that key lists every replica's log. Likewise,
        // `partitions` lists every partition. Mark these lists as complete, so that a replica or partition that exists
        // only in the simulator counts as a difference.
        if let Some(replicas) = at.get("replicas") {
            seen.whole(Whole::All(Kind::Logs));
            replicas.entries()?;
        }
        if at.get("partitions").is_some() {
            seen.whole(Whole::All(Kind::Metadata));
        }
    }
    if let Some(log) = at.get("metadataLog") {
        let mut appended = Appended::default();
        for batch in log.list()? {
            batch.only(&["after_ms", "epoch", "records"])?;
            for record in batch.need("records")?.list()? {
                record.need("type")?.text()?;
                appended.add(record.value);
            }
        }
        seen.whole(Whole::All(Kind::Appended));
        appended.facts().for_each(|(about, is)| seen.add(about, is, &log));
    }
    if let Some(all) = at.get("partitionsPerBroker") {
        per_broker(&all, seen)?;
    }
    seen.after = seen.after.max(last_event(at)?);
    Ok(())
}

/// Parses `partitionsPerBroker` in a recording of a real KRaft cluster. This JSON object holds the partition metadata
/// that each broker reported. Its outer keys are brokers and its inner keys are partitions, or the other way round.
fn per_broker(at: &At<'_>, seen: &mut Seen) -> Result<(), Found> {
    for (outer, all) in at.entries()? {
        for (inner, one) in all.entries()? {
            let (broker, of) = if outer.trim_start_matches("broker-").parse::<i32>().is_ok() {
                (outer, inner)
            } else {
                (inner, outer)
            };
            let about = About::MetadataOf(one.partition_called(of)?, number(broker, &one)?);
            seen.add(about, seen::metadata(&one)?, &one);
        }
    }
    Ok(())
}

fn quorum(at: &At<'_>, seen: &mut Seen) -> Result<(), Found> {
    at.only(&["activeController", "controllers", "transitions"])?;
    let active = at.get("activeController").map(|id| id.id()).transpose()?;
    let place = at.get("activeController").unwrap_or_else(|| at.clone());
    seen.add(About::ActiveController, active.map_or(NOTHING.to_owned(), |id| id.to_string()), &place);
    let controllers = at.get("controllers").map_or(Ok(Vec::new()), |all| all.entries())?;
    let epochs = controllers.iter().filter_map(|(_, one)| one.get("leaderEpoch"));
    let epochs = epochs.map(|epoch| epoch.integer()).collect::<Result<Vec<i64>, Found>>()?;
    let newest = epochs.into_iter().max().unwrap_or(0);
    for (id, one) in controllers {
        one.only(&["process", "leaderId", "leaderEpoch", "votedId", "votedDirectoryId"])?;
        let leader = one.get("leaderId").map_or(Ok(-1), |id| id.id())?;
        let epoch = one.get("leaderEpoch").map_or(Ok(0), |epoch| epoch.integer())?;
        let voted = one.get("votedId").map_or(Ok(-1), |id| id.id())?;
        let is = quorum_state(one.need("process")?.text()?, leader, epoch == newest, voted);
        seen.add(About::QuorumState(number(id, &one)?), is, &one);
    }
    Ok(())
}

fn state(at: &At<'_>) -> Result<String, Found> {
    at.only(&[
        "replicas",
        "isr",
        "leader",
        "leaderEpoch",
        "partitionEpoch",
        "leaderRecoveryState",
        "addingReplicas",
        "removingReplicas",
        "elr",
        "lastKnownElr",
    ])?;
    let ids = |key: &str| at.get(key).map_or(Ok(Vec::new()), |ids| ids.ids());
    Ok(agreed(&Agreed {
        leader: at.need("leader")?.id()?,
        leader_epoch: at.need("leaderEpoch")?.id()?,
        partition_epoch: at.need("partitionEpoch")?.id()?,
        is_recovering: at.get("leaderRecoveryState").map_or(Ok(false), |state| is_recovering(&state))?,
        lists: [
            ("replicas", ids("replicas")?),
            ("ISR", ids("isr")?),
            ("adding", ids("addingReplicas")?),
            ("removing", ids("removingReplicas")?),
            ("ELR", ids("elr")?),
            ("last known ELR", ids("lastKnownElr")?),
        ],
    }))
}

fn is_recovering(state: &At<'_>) -> Result<bool, Found> {
    match state.text()? {
        "RECOVERING" => Ok(true),
        "RECOVERED" => Ok(false),
        other => {
            Err(state.bad(format!("`{other}` is not a recovery state: expected `RECOVERED` or `RECOVERING`")))
        }
    }
}

/// Returns how many milliseconds a real KRaft cluster took to react to a recorded step. The reaction ends with the
/// step's last metadata record or quorum state transition.
fn last_event(at: &At<'_>) -> Result<i64, Found> {
    let mut last = 0;
    let transitions = at.get("quorum").and_then(|quorum| quorum.get("transitions"));
    for list in at.get("metadataLog").into_iter().chain(transitions) {
        for event in list.list()? {
            last = last.max(event.get("after_ms").map_or(Ok(0), |after| after.integer())?);
        }
    }
    Ok(last)
}

fn number(id: &str, at: &At<'_>) -> Result<i32, Found> {
    let name = id.trim_start_matches("broker-").trim_start_matches("controller-");
    name.parse().map_err(|_| at.bad(format!("`{id}` is not a broker or controller")))
}

/// The state of a partition according to the KRaft metadata log.
pub(super) struct Agreed {
    pub leader: i32,
    pub leader_epoch: i32,
    pub partition_epoch: i32,
    pub is_recovering: bool,
    /// The partition's lists of broker ids, each with a label for printing: replicas, ISR, adding replicas, removing
    /// replicas, eligible leader replicas (ELR) and last known ELR. The last four are printed only if they are not
    /// empty.
    pub lists: [(&'static str, Vec<i32>); 6],
}

/// Formats the state of a partition.
pub(super) fn agreed(of: &Agreed) -> String {
    let Agreed { leader, leader_epoch, partition_epoch, .. } = of;
    let mut text = format!("leader {leader}, leader epoch {leader_epoch}, partition epoch {partition_epoch}");
    for (index, (replica_list_name, list)) in of.lists.iter().enumerate() {
        if index < 2 || !list.is_empty() {
            let broker_ids = facts::list(list.iter().copied());
            text += &format!(", {replica_list_name} {broker_ids}");
        }
    }
    text + if of.is_recovering { ", recovering" } else { "" }
}

/// Formats a broker's registration.
pub(super) fn registration(fenced: bool, in_controlled_shutdown: bool) -> String {
    let fencing_state = if fenced { "fenced" } else { "unfenced" };
    if in_controlled_shutdown {
        format!("the broker is {fencing_state} and in controlled shutdown")
    } else {
        format!("the broker is {fencing_state}")
    }
}

/// Formats a KRaft controller's view of the quorum as text. The candidate that the controller voted for is included
/// only if the controller knows no leader.
pub(super) fn quorum_state(process_status: &str, leader: i32, is_newest: bool, voted: i32) -> String {
    let epoch = if is_newest { "the newest quorum epoch" } else { "an older quorum epoch" };
    match (leader, voted) {
        (-1, -1) => format!("the controller is {process_status} and knows no leader in {epoch}"),
        (-1, voted) => format!(
            "the controller is {process_status}, knows no leader in {epoch}, and has voted for \
             controller {voted}"
        ),
        (leader, _) => format!(
            "the controller is {process_status} and knows controller {leader} as the leader in {epoch}"
        ),
    }
}
