//! Parses the state of a real cluster from a recording file: the `then` key of a step, and the `final` key.

use super::facts::{self, About, NOTHING};
use super::reader::At;
use super::seen::{Seen, Whole, metadata, sorted};
use super::then_quorum;
use kafka::ids::{Topic, TopicPartition};
use simulator::language::syntax::problem::Found;

/// Parses the `then` key of a step: the state of the real cluster after the step. Partitions that are given only by
/// number belong to `topic`.
pub(super) fn then(at: &At<'_>, topic: Option<Topic>) -> Result<Seen, Found> {
    at.only(&[
        "alive",
        "paused",
        "partitions",
        "partitionsPerBroker",
        "zookeeper",
        "replicas",
        "registrations",
        "states",
        "quorum",
        "metadataLog",
        "note",
    ])?;
    let mut seen = Seen::of_processes(at)?;
    if let Some(zookeeper) = at.get("zookeeper") {
        self::zookeeper(&zookeeper, topic, &mut seen)?;
    }
    if let Some(partitions) = at.get("partitions") {
        for (name, one) in partitions.entries()? {
            let of = partition(name, &one, topic)?;
            seen.whole(Whole::Metadata(of.topic));
            seen.add(About::Metadata(of), metadata(&one)?, &one);
        }
    }
    if let Some(replicas) = at.get("replicas") {
        for (name, one) in replicas.entries()? {
            let of = partition(name, &one, topic)?;
            logs(&one, of, &mut seen)?;
        }
    }
    then_quorum::read(at, &mut seen)?;
    Ok(seen)
}

/// Parses the `final` key: the contents of the real cluster's disks after shutdown, nested by topic, partition and
/// broker.
pub(super) fn last(at: &At<'_>) -> Result<Seen, Found> {
    let mut seen = Seen::default();
    for (topic, partitions) in at.entries()? {
        for (number, one) in partitions.entries()? {
            let of = partition(number, &one, Some(Topic::new(topic)))?;
            logs(&one, of, &mut seen)?;
        }
    }
    Ok(seen)
}

fn zookeeper(at: &At<'_>, topic: Option<Topic>, seen: &mut Seen) -> Result<(), Found> {
    at.only(&["controller", "controllerEpoch", "brokerIds", "state"])?;
    for (key, about) in [("controller", About::Controller), ("controllerEpoch", About::ControllerEpoch)] {
        if at.value.get(key).is_some() {
            let is = at.get(key).map(|id| id.id()).transpose()?;
            let is = is.filter(|id| *id >= 0).map_or(NOTHING.to_owned(), |id| id.to_string());
            seen.add(about, is, at.get(key).as_ref().unwrap_or(at));
        }
    }
    if let Some(ids) = at.get("brokerIds") {
        seen.add(About::BrokerIds, sorted(&ids)?, &ids);
    }
    let Some(states) = at.get("state") else { return Ok(()) };
    for (name, one) in states.entries()? {
        let of = partition(name, &one, topic)?;
        seen.whole(Whole::States(of.topic));
        if one.value.is_null() {
            seen.add(About::State(of), NOTHING.to_owned(), &one);
            continue;
        }
        one.only(&["value", "version"])?;
        let value = one.need("value")?;
        value.only(&["controller_epoch", "leader", "version", "leader_epoch", "isr"])?;
        let number = |key: &str| value.need(key)?.id();
        // Format the znode's JSON keys in the order in which Kafka writes them.
        let is = format!(
            "{{\"controller_epoch\":{},\"leader\":{},\"version\":{},\"leader_epoch\":{},\"isr\":{}}}",
            number("controller_epoch")?,
            number("leader")?,
            number("version")?,
            number("leader_epoch")?,
            facts::list(value.need("isr")?.ids()?)
        );
        seen.add(About::State(of), is, &value);
        if let Some(version) = one.get("version") {
            seen.add(About::StateVersion(of), version.id()?.to_string(), &version);
        }
    }
    Ok(())
}

fn logs(at: &At<'_>, of: TopicPartition, seen: &mut Seen) -> Result<(), Found> {
    seen.whole(Whole::Logs(of.topic));
    for (broker, one) in at.entries()? {
        let id = broker.strip_prefix("broker-").unwrap_or(broker).parse();
        let id = id.map_err(|_| one.bad(format!("`{broker}` is not a broker")))?;
        if one.value.is_null() {
            continue;
        }
        one.only(&["batches", "logEndOffset", "leaderEpochCheckpoint", "highWatermarkCheckpoint"])?;
        if let Some(batches) = one.get("batches") {
            seen.add(About::Log(of, id), batches.each(batch)?.join(" "), &batches);
        }
        if let Some(end) = one.get("logEndOffset") {
            seen.add(About::LogEndOffset(of, id), end.integer()?.to_string(), &end);
        }
        if one.value.get("leaderEpochCheckpoint").is_some() {
            let lines = one.get("leaderEpochCheckpoint");
            let place = lines.clone().unwrap_or_else(|| one.clone());
            let lines = lines.map(|lines| lines.texts());
            seen.add(About::Epochs(of, id), facts::epochs(lines.transpose()?), &place);
        }
        if let Some(offset) = one.get("highWatermarkCheckpoint") {
            seen.add(About::HighWatermark(of, id), offset.integer()?.to_string(), &offset);
        }
    }
    Ok(())
}

fn batch(at: &At<'_>) -> Result<String, Found> {
    at.only(&["offsets", "epoch", "values", "pid", "pepoch", "seq"])?;
    let offsets = at.need("offsets")?;
    let ends = offsets.each(At::integer)?;
    let [first, last] = ends[..] else {
        return Err(offsets.bad("expected the first and the last offset of a batch"));
    };
    let epoch = at.get("epoch").map(|epoch| epoch.integer()).transpose()?;
    let text = |value: &At<'_>| match value.value.is_null() {
        true => Ok("null".to_owned()),
        false => value.text().map(str::to_owned),
    };
    let values = at.need("values")?.each(text)?;
    // Producer ids are not compared, because they depend on which broker allocated which id block.
    let sequence = at.get("seq").map(|sequence| sequence.integer()).transpose()?;
    let producer_epoch = at.get("pepoch").map_or(Ok(0), |epoch| epoch.integer())?;
    Ok(facts::with_producer_epoch(
        facts::batch(first, last, epoch, &values, sequence),
        sequence,
        producer_epoch,
    ))
}

/// Parses a partition given as a number or as `topic-number`.
fn partition(name: &str, at: &At<'_>, topic: Option<Topic>) -> Result<TopicPartition, Found> {
    if let Ok(partition) = name.parse() {
        let topic = topic.ok_or_else(|| {
            at.bad(format!(
                "partition {name} has no topic: no earlier step of the recording file creates one"
            ))
        })?;
        return Ok(TopicPartition { topic, partition });
    }
    at.partition_called(name)
}
