//! Parses the transaction state in a recording of a real Kafka cluster: partition logs with their producer ids,
//! `__transaction_state`, `__consumer_offsets`, and the records that consumers read.

use super::facts::{About, NOTHING};
use super::reader::At;
use super::seen::Seen;
use super::transaction_facts::{
    AbortedShown, Baselines, BatchShown, Holds, PartitionShown, ReaderShown, Shown, StateShown,
};
use simulator::language::syntax::problem::Found;
use std::collections::BTreeMap;

/// Parses the `then` key of a step in a recording of transactions on a real cluster. That key holds the cluster state
/// that was observed after the step.
pub(super) fn then(at: &At<'_>, baselines: &mut Baselines) -> Result<Seen, Found> {
    at.only(&[
        "alive",
        "paused",
        "partitions",
        "transactionState",
        "consumerOffsets",
        "readers",
        "committedOffsets",
        "note",
    ])?;
    let mut seen = Seen::of_processes(at)?;
    let mut shown = Shown::default();
    let partitions = at.need("partitions")?;
    for (name, one) in partitions.entries()? {
        shown.partitions.insert(one.partition_called(name)?, partition(&one)?);
    }
    let (states, offsets, readers) =
        (at.need("transactionState")?, at.need("consumerOffsets")?, at.need("readers")?);
    shown.states = states.each(state)?;
    shown.offsets = offsets.each(batch)?;
    for (isolation, all) in readers.entries()? {
        for (name, one) in all.entries()? {
            shown.readers.insert((isolation.to_owned(), one.partition_called(name)?), reader(&one)?);
        }
    }
    for (about, is) in shown.facts(baselines) {
        let place = match &about {
            About::TransactionState => &states,
            About::ConsumerOffsets => &offsets,
            About::Reader(..) => &readers,
            _ => &partitions,
        };
        seen.add(about, is, place);
    }
    if let Some(committed) = at.get("committedOffsets") {
        self::committed(&committed, &mut seen)?;
    }
    Ok(seen)
}

fn partition(at: &At<'_>) -> Result<PartitionShown, Found> {
    at.only(&["leader", "batches", "txnindex", "otherReplicas", "otherIndexes"])?;
    let index = |list: At<'_>| list.each(aborted);
    Ok(PartitionShown {
        leader: at.get("leader").map_or(Ok(-1), |leader| leader.id())?,
        batches: at.need("batches")?.each(batch)?,
        index: at.get("txnindex").map_or(Ok(Vec::new()), index)?,
        other_replicas: by_broker(at.get("otherReplicas"), |log| log.each(batch))?,
        other_indexes: by_broker(at.get("otherIndexes"), index)?,
    })
}

fn by_broker<'a, T>(
    at: Option<At<'a>>,
    read: impl Fn(At<'a>) -> Result<T, Found>,
) -> Result<BTreeMap<i32, T>, Found> {
    let Some(at) = at else { return Ok(BTreeMap::new()) };
    let one = |(id, one): (&str, At<'a>)| {
        let id = id.trim_start_matches("broker-").parse();
        Ok((id.map_err(|_| one.bad("each key of this JSON object must be a broker id"))?, read(one)?))
    };
    at.entries()?.into_iter().map(one).collect()
}

fn batch(at: &At<'_>) -> Result<BatchShown, Found> {
    at.only(&[
        "offsets",
        "epoch",
        "producerId",
        "producerEpoch",
        "sequence",
        "transactional",
        "control",
        "values",
        "marker",
        "records",
    ])?;
    let offsets = at.need("offsets")?;
    let ends = offsets.ids()?;
    let [first, last] = ends[..] else {
        return Err(offsets.bad("expected the first and the last offset of a batch"));
    };
    let number = |key: &str| at.get(key).map_or(Ok(-1), |number| number.integer());
    let holds = match (at.get("marker"), at.get("records")) {
        (Some(marker), _) => {
            marker.only(&["type", "coordinatorEpoch"])?;
            let coordinator = marker.need("coordinatorEpoch")?.integer()?;
            Holds::Marker(marker.need("type")?.text()?.to_owned(), coordinator)
        }
        (None, Some(records)) => {
            let record = |one: &At<'_>| {
                one.only(&["group", "partition", "offset"])?;
                let (group, of) = (one.need("group")?.text()?, one.need("partition")?.text()?);
                Ok(committed_offset(group, of, one.need("offset")?.integer()?))
            };
            Holds::Offsets(records.each(record)?)
        }
        (None, None) => Holds::Values(at.need("values")?.texts()?),
    };
    let is_marker = matches!(holds, Holds::Marker(..));
    if at.get("control").map_or(Ok(is_marker), |yes| yes.yes_or_no())? != is_marker {
        return Err(at.bad(
            "a record batch must have `control` set to true if it has a transaction `marker`, and to \
             false otherwise",
        ));
    }
    Ok(BatchShown {
        offsets: (i64::from(first), i64::from(last)),
        epoch: number("epoch")?,
        producer: (number("producerId")?, number("producerEpoch")?),
        sequence: number("sequence")?,
        is_transactional: at.get("transactional").map_or(Ok(false), |yes| yes.yes_or_no())?,
        holds,
    })
}

/// Formats an offset commit record of `__consumer_offsets`.
pub(super) fn committed_offset(group: &str, partition: &str, offset: i64) -> String {
    format!("group {group} committed offset {offset} for partition {partition}")
}

fn aborted(at: &At<'_>) -> Result<AbortedShown, Found> {
    at.only(&["version", "producerId", "firstOffset", "lastOffset", "lastStableOffset"])?;
    if let Some(version) = at.get("version")
        && version.integer()? != 0
    {
        return Err(version.bad(
            "expected version 0, the only format version of entries in a transaction index (`.txnindex`)",
        ));
    }
    let number = |key: &str| at.need(key)?.integer();
    Ok(AbortedShown {
        producer: number("producerId")?,
        first: number("firstOffset")?,
        last: number("lastOffset")?,
        last_stable: number("lastStableOffset")?,
    })
}

fn state(at: &At<'_>) -> Result<StateShown, Found> {
    at.only(&[
        "id",
        "version",
        "producerId",
        "epoch",
        "timeout",
        "state",
        "partitions",
        "started",
        "previousProducerId",
        "nextProducerId",
        "clientTransactionVersion",
        "offset",
        "leaderEpoch",
    ])?;
    let number = |key: &str| at.need(key)?.integer();
    let perhaps = |key: &str| at.get(key).map(|number| number.integer()).transpose();
    let mut partitions = at.get("partitions").map(|list| list.texts()).transpose()?;
    partitions.iter_mut().for_each(|list| list.sort_unstable());
    Ok(StateShown {
        offset: number("offset")?,
        leader_epoch: number("leaderEpoch")?,
        id: at.need("id")?.text()?.to_owned(),
        version: number("version")?,
        producer: (number("producerId")?, number("epoch")?),
        timeout: number("timeout")?,
        state: at.need("state")?.text()?.to_owned(),
        partitions,
        has_started: at.need("started")?.yes_or_no()?,
        previous: perhaps("previousProducerId")?,
        next: perhaps("nextProducerId")?,
        client_version: perhaps("clientTransactionVersion")?,
    })
}

fn reader(at: &At<'_>) -> Result<ReaderShown, Found> {
    at.only(&["records", "endOffset", "position"])?;
    let (end, position) = (at.need("endOffset")?.integer()?, at.need("position")?.integer()?);
    Ok(ReaderShown { records: at.need("records")?.texts()?, end, position })
}

/// Parses the key `committedOffsets` in a recording of a real cluster. It holds the committed offsets that a consumer
/// fetched for each group, or the exception that the fetch threw.
fn committed(at: &At<'_>, seen: &mut Seen) -> Result<(), Found> {
    if let Some(error) = at.get("error") {
        at.only(&["error", "message"])?;
        seen.add(About::CommittedOffsets, error.text()?.to_owned(), &error);
        return Ok(());
    }
    seen.add(About::CommittedOffsets, NOTHING.to_owned(), at);
    for (group, offsets) in at.entries()? {
        for (name, offset) in offsets.entries()? {
            let is = if offset.value.is_null() { NOTHING.to_owned() } else { offset.integer()?.to_string() };
            seen.add(About::Committed(group.to_owned(), offset.partition_called(name)?), is, &offset);
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use crate::commands::compare::facts::About;
    use crate::commands::compare::file::Recording;
    use kafka::ids::TopicPartition;
    use simulator::language::syntax::source::Source;

    const RECORDING: &str = r#"{"kafka": "3.9.2", "mode": "KRaft, controllers [100]", "client": "kafka-clients 3.9.2", "brokers": [1, 2],
      "settings": {}, "features": null, "start": {"transactionCoordinator": 1, "groupCoordinator": 2}, "steps": [
      {"do": [{"create_topic": {"name": "t", "assignment": [[1]]}}, {"producer": "A", "settings": {"transactional.id": "a"}},
        {"init": "A", "told": "ok"}, {"begin": "A", "told": "ok"},
        {"send": {"by": "A", "records": [["t-0", "r0"]]}, "told": [{"offset": 0}], "after_ms": 9000, "not_awaited": true}],
       "then": {"alive": [1, 2], "partitions": {"t-0": {"leader": 1, "batches": [], "txnindex": []}},
        "transactionState": [{"id": "a", "version": 0, "producerId": 7, "epoch": 0, "timeout": 60000, "state": "Empty", "partitions": null,
          "started": false, "offset": 12, "leaderEpoch": 3}], "consumerOffsets": [], "readers": {}, "committedOffsets": {"G": {"t-0": null}}}},
      {"do": [{"commit": "A", "told": {"error": "KafkaException", "message": "m", "cause": "c"}}], "then": null}]}"#;

    fn read(text: &str) -> Result<Recording, String> {
        Recording::parse(Source::of("a.json", text)).map_err(|problem| problem.render(false))
    }

    #[test]
    fn a_recording_of_transactions_is_read() {
        let recording = read(RECORDING).expect("the recording is valid");
        assert_eq!(recording.controllers, [100]);
        let facts = &recording.steps[0].then.as_ref().expect("the step has a `then`").facts;
        assert_eq!(
            facts[&About::TransactionState],
            "offset 0, leader epoch 0: transactional id a is in state Empty, producer P1 with epoch 0, \
             partitions [null], timeout 60000 ms, record version 0"
        );
        assert_eq!(facts[&About::Committed("G".to_owned(), TopicPartition::new("t", 0))], "nothing");
        let results = |step: usize| {
            let operations = recording.steps[step].operations.iter();
            operations.map(|done| done.told.as_deref()).collect::<Vec<_>>()
        };
        // In this test's recording, the first step calls `send()` asynchronously, so the result of that call must
        // appear in the second step.
        assert_eq!(results(0), [None, None, Some("nothing"), Some("nothing"), None][..]);
        assert_eq!(results(1), [Some("KafkaException"), Some("offset 0")]);
    }

    #[test]
    fn a_bad_recording_of_transactions_has_its_error() {
        for (from, to, expected) in [
            ("\"begin\": \"A\"", "\"begin\": \"B\"", "no producer `B`"),
            ("\"transactional.id\"", "\"transactional.ids\"", "transactional.ids"),
            ("\"groupCoordinator\": 2", "\"groupCoordinator\": 5", "no broker 5"),
            (", \"groupCoordinator\": 2", "", "`groupCoordinator` is missing"),
            ("[100]", "[a]", "ids of controllers"),
            ("[\"t-0\", \"r0\"]", "[\"t-0\"]", "the partition and the record value"),
            ("\"readers\": {}, ", "", "`readers` is missing"),
            ("\"leader\": 1", "\"leder\": 1", "no key `leder`"),
        ] {
            assert!(RECORDING.contains(from), "{from}");
            let problem = read(&RECORDING.replacen(from, to, 1)).expect_err("the recording is invalid");
            assert!(problem.contains(expected), "{problem}");
        }
    }
}
