//! Executes the steps for transactional producers. A step only starts a call such as `commitTransaction`. The result
//! arrives later, and a scenario can wait for it with the `call_result` condition.

use super::Act;
use crate::language::check::verbs::transactions::{Guarantee, guarantee};
use crate::language::grammar::step::transactions::{SendOffsets, Transform};
use crate::language::grammar::step::verb;
use crate::language::grammar::words::Many;
use crate::language::syntax::problem::Problem;
use crate::runner::transforms::{self, next_to_read};
use crate::runner::{At, Needs, Runner, Stop};
use kafka::command::{NodeCommand, TransactionCommand};
use kafka::ids::{Offset, TopicPartition};
use kafka::messages::offset_commit::OffsetCommitPartition;
use kafka::messages::txn_offset_commit::ConsumerGroupMetadata;

/// Makes each producer in `by` start the transactional call `command`, such as `commitTransaction`.
fn call(
    command: &TransactionCommand,
    by: &Many<String>,
    (one, several): (&str, &str),
    run: &mut Runner<'_>,
    at: &At<'_>,
) -> Result<(), Stop> {
    let nodes = run.running(&by.0, &at.argument)?;
    if *command == TransactionCommand::Begin
        && nodes.iter().any(|node| run.applications.resumed.contains(node))
    {
        let problem = Problem::new("after `commit_prepared`, a producer does not know its sequence numbers");
        return Err(Stop::Bad((at.argument.clone(), problem.help("`kill`, `restart` and `init` it first"))));
    }
    run.heading(&format!("{} {}", by.0.join(", "), if nodes.len() == 1 { one } else { several }));
    for node in nodes {
        run.sends.calls.made(node, command.call());
        run.calls(node, command.call(), at);
        run.world.submit(node, NodeCommand::Transaction(command.clone()));
    }
    Ok(())
}

impl SendOffsets {
    /// Returns the arguments for `sendOffsetsToTransaction`: the consumer group metadata and the offsets to commit.
    /// Returns `None` if the consumer named in `of` has not subscribed yet.
    fn offsets(&self, run: &Runner<'_>) -> Option<(ConsumerGroupMetadata, Vec<OffsetCommitPartition>)> {
        let (group, offsets) = match (&self.of, &self.group) {
            (Some(consumer), _) => {
                let node = run.world.nodes.find(consumer).expect("every client is a node");
                run.to_commit(node)?
            }
            (None, group) => {
                let group = group.clone().unwrap_or_default().into();
                let offsets = self.offsets.iter().flat_map(|table| &table.0);
                let offset =
                    |(name, offset): &(String, i64)| Some((TopicPartition::parse(name)?, Offset(*offset)));
                (ConsumerGroupMetadata::of(&group), offsets.filter_map(offset).collect())
            }
        };
        Some((group, offsets.into_iter().map(next_to_read).collect()))
    }
}

impl Act<SendOffsets> for verb::SendOffsets {
    fn act(sent: &SendOffsets, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let clients: Vec<String> = std::iter::once(&sent.by).chain(&sent.of).cloned().collect();
        run.running(&clients, &at.argument)?;
        let Some((group, offsets)) = sent.offsets(run) else {
            let consumer = sent.of.as_deref().unwrap_or_default();
            return Err(run.unmet(
                format!("{consumer} has no offsets to send: it has not subscribed yet"),
                &[],
                at.step,
            ));
        };
        let offset_list: Vec<String> = offsets
            .iter()
            .map(|OffsetCommitPartition { partition, offset, .. }| format!("{partition} at {offset}"))
            .collect();
        let offset_list = if offset_list.is_empty() { "nothing".to_owned() } else { offset_list.join(", ") };
        let for_consumer = sent.of.as_ref().map_or(String::new(), |consumer| format!(" for {consumer}"));
        let does =
            format!("sends offsets{for_consumer} (group {group_id}): {offset_list}", group_id = group.group);
        let by = Many(vec![sent.by.clone()]);
        call(&TransactionCommand::SendOffsets(group, offsets), &by, (&does, &does), run, at)
    }

    fn needs(sent: &SendOffsets, run: &Runner<'_>, _: &At<'_>) -> Option<Needs> {
        run.world.nodes.find(&sent.by).map(Needs::Process)
    }
}

impl Act<Transform> for verb::Transform {
    fn act(transform: &Transform, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let clients: Vec<String> =
            transform.by.0.iter().flat_map(|(consumer, producer)| [consumer, producer]).cloned().collect();
        let nodes = run.running(&clients, &at.argument)?;
        let instances: Vec<String> = transform
            .by
            .0
            .iter()
            .map(|(consumer_name, producer_name)| format!("{consumer_name} with {producer_name}"))
            .collect();
        let (input_topic, output_topic, consumer_producer_pairs) =
            (&transform.from, transform.to, instances.join(", "));
        let guarantees: Vec<Guarantee> = transform
            .by
            .0
            .iter()
            .map(|(consumer, producer)| guarantee(&run.ready.names, consumer, producer))
            .collect();
        let how = match guarantees.iter().min() {
            Some(Guarantee::Transactions) => "exactly once",
            Some(Guarantee::Flushes) => "at least once",
            _ => "without a flush before commits",
        };
        run.heading(&format!(
            "transform {input_topic} into {output_topic}, {how}: {consumer_producer_pairs}"
        ));
        for (pair, guarantee) in nodes.as_chunks::<2>().0.iter().zip(guarantees) {
            let options = run.applications.behaviour(pair[0]);
            if guarantee == Guarantee::Transactions
                && (!options.throws_on.is_empty() || options.throws_every.is_some())
            {
                let problem = Problem::new(
                    "Trial cannot inject processing exceptions into a transactional `transform`",
                );
                return Err(Stop::Bad((at.argument.clone(), problem)));
            }
            let one = transforms::Transform::new(pair[0], pair[1], input_topic, output_topic.0, guarantee);
            run.add_transform(one);
            run.begin_transforms(pair[0]);
        }
        Ok(())
    }

    fn needs(transform: &Transform, run: &Runner<'_>, _: &At<'_>) -> Option<Needs> {
        let consumers = transform.by.0.iter().filter_map(|(consumer, _)| run.world.nodes.find(consumer));
        Some(Needs::Input(consumers.collect()))
    }
}

/// Implements [`Act`] for the steps that start a transactional call. The two strings of a row describe the step in the
/// output of a run, for one producer and for several.
macro_rules! start_calls {
    ($($call:ident: $one:literal, $several:literal;)*) => {
        $(impl Act<Many<String>> for verb::$call {
            fn act(by: &Many<String>, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
                call(&TransactionCommand::$call, by, ($one, $several), run, at)
            }

            fn needs(by: &Many<String>, run: &Runner<'_>, _: &At<'_>) -> Option<Needs> {
                run.world.nodes.find(by.0.first()?).map(Needs::Process)
            }
        })*
    };
}

start_calls! {
    Init: "initializes transactions", "initialize transactions";
    Begin: "begins a transaction", "each begin a transaction";
    Commit: "calls commitTransaction", "call commitTransaction";
    Abort: "calls abortTransaction", "call abortTransaction";
}
