//! Executes the steps for `kafka-transactions.sh`, which inspects and aborts transactions. The tool's output is printed
//! among the events of the run.

use super::Act;
use crate::language::grammar::condition::transactions::TransactionStateWord;
use crate::language::grammar::step::verb;
use crate::language::grammar::words::{Partition, Table};
use crate::runner::{At, Runner, Stop};
use kafka::command::NodeCommand;
use kafka::transaction::records::TransactionState;

fn in_words<'a>(ids: impl Iterator<Item = (&'a str, TransactionState)>) -> String {
    let mut all: Vec<String> = ids
        .map(|(transactional_id, state)| {
            format!("{transactional_id} as {transaction_state}", transaction_state = state.name())
        })
        .collect();
    all.sort_unstable();
    if all.is_empty() { "no transactional id".to_owned() } else { all.join(", ") }
}

impl Act<Table<TransactionStateWord>> for verb::ListTransactions {
    fn act(ids: &Table<TransactionStateWord>, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let wanted = in_words(ids.0.iter().map(|(id, state)| (id.as_str(), state.value())));
        let listed = |run: &Runner<'_>| {
            in_words(run.applications.listed.iter().map(|one| (&*one.transactional_id, one.state)))
        };
        run.order_list(("list transactions", NodeCommand::ListTransactions), wanted, listed, at)
    }
}

impl Act<String> for verb::DescribeTransaction {
    fn act(id: &String, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        run.order(
            &format!("describe transactional id {id}"),
            NodeCommand::DescribeTransaction(id.clone()),
            None,
            at,
        )
    }
}

impl Act<Partition> for verb::DescribeProducers {
    fn act(partition: &Partition, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let text = format!("describe the producers of {partition}");
        run.order(&text, NodeCommand::DescribeProducers(partition.0), None, at)
    }
}

impl Act<Partition> for verb::AbortTransaction {
    fn no_effect(of: &Partition, run: &Runner<'_>) -> Option<String> {
        let leader = run.observed().leader(of.0).and_then(|leader| run.world.nodes.broker_node(leader))?;
        let view = run.observed().replica(leader, of.0)?;
        view.log
            .open_transactions()
            .next()
            .is_none()
            .then(|| format!("no transaction is open in {partition}", partition = of.0))
    }

    fn act(of: &Partition, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let text = format!("abort the oldest open transaction in {partition}", partition = of.0);
        run.order(&text, NodeCommand::AbortTransaction(of.0), None, at)
    }
}
