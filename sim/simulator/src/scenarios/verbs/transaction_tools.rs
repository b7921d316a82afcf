//! The scenario steps for `kafka-transactions.sh`, which inspects and aborts transactions. The tool's output is printed
//! among the events of the run.

use super::{Verb, verb};
use crate::scenarios::check::mentions::partition_at;
use crate::scenarios::check::worlds::{Cluster, needs_api};
use crate::scenarios::condition::{TransactionStateWord, transactional_id};
use crate::scenarios::names::Names;
use crate::scenarios::problem::Problem;
use crate::scenarios::run::{At, Runner, Stop};
use crate::scenarios::source::{Found, Path};
use crate::scenarios::words::{Partition, Table};
use kafka::command::NodeCommand;
use kafka::messages::ApiKey;
use kafka::transaction::records::TransactionState;

/// Checks that the release has `kafka-transactions.sh`.
fn has_tool(cluster: &Cluster<'_>) -> Result<(), Problem> {
    let instead = "`kafka-transactions.sh` was added in 3.0 (KIP-664); in older releases, check the \
         scenario conditions `transaction` and `open_transactions` instead";
    needs_api(
        (ApiKey::ListTransactions, 0),
        cluster,
        "kafka-transactions.sh does not exist yet in that release",
        instead,
    )
}

fn in_words<'a>(ids: impl Iterator<Item = (&'a str, TransactionState)>) -> String {
    let mut all: Vec<String> = ids
        .map(|(transactional_id, state)| {
            format!("{transactional_id} as {transaction_state}", transaction_state = state.name())
        })
        .collect();
    all.sort_unstable();
    if all.is_empty() { "no transactional id".to_owned() } else { all.join(", ") }
}

impl Verb<Table<TransactionStateWord>> for verb::ListTransactions {
    fn check(ids: &Table<TransactionStateWord>, names: &Names, path: &Path) -> Result<(), Found> {
        ids.0.iter().try_for_each(|(id, _)| transactional_id(names, id, &path.name(id)))
    }

    fn exists(_: &Table<TransactionStateWord>, cluster: &Cluster<'_>) -> Result<(), Problem> {
        has_tool(cluster)
    }

    fn act(ids: &Table<TransactionStateWord>, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let wanted = in_words(ids.0.iter().map(|(id, state)| (id.as_str(), state.value())));
        let listed = |run: &Runner<'_>| {
            in_words(run.applications.listed.iter().map(|one| (&*one.transactional_id, one.state)))
        };
        run.order_list(("list transactions", NodeCommand::ListTransactions), wanted, listed, at)
    }
}

impl Verb<String> for verb::DescribeTransaction {
    fn check(id: &String, names: &Names, path: &Path) -> Result<(), Found> {
        transactional_id(names, id, path)
    }

    fn exists(_: &String, cluster: &Cluster<'_>) -> Result<(), Problem> {
        has_tool(cluster)
    }

    fn act(id: &String, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        run.order(
            &format!("describe transactional id {id}"),
            NodeCommand::DescribeTransaction(id.clone()),
            None,
            at,
        )
    }
}

impl Verb<Partition> for verb::DescribeProducers {
    fn check(of: &Partition, names: &Names, path: &Path) -> Result<(), Found> {
        partition_at(names, of.0, path)
    }

    fn exists(_: &Partition, cluster: &Cluster<'_>) -> Result<(), Problem> {
        has_tool(cluster)
    }

    fn act(partition: &Partition, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let text = format!("describe the producers of {partition}");
        run.order(&text, NodeCommand::DescribeProducers(partition.0), None, at)
    }
}

impl Verb<Partition> for verb::AbortTransaction {
    fn check(of: &Partition, names: &Names, path: &Path) -> Result<(), Found> {
        partition_at(names, of.0, path)
    }

    fn exists(_: &Partition, cluster: &Cluster<'_>) -> Result<(), Problem> {
        has_tool(cluster)
    }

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
