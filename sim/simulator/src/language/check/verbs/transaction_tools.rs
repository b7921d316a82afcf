//! Checks the steps for `kafka-transactions.sh`, which inspects and aborts transactions.

use super::Verb;
use crate::language::check::mentions::{partition_at, transactional_id};
use crate::language::check::names::Names;
use crate::language::check::worlds::{Cluster, needs_api};
use crate::language::grammar::condition::transactions::TransactionStateWord;
use crate::language::grammar::step::verb;
use crate::language::grammar::words::{Partition, Table};
use crate::language::syntax::problem::{Found, Problem};
use crate::language::syntax::source::Path;
use kafka::messages::ApiKey;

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

impl Verb<Table<TransactionStateWord>> for verb::ListTransactions {
    fn check(ids: &Table<TransactionStateWord>, names: &Names, path: &Path) -> Result<(), Found> {
        ids.0.iter().try_for_each(|(id, _)| transactional_id(names, id, &path.name(id)))
    }

    fn exists(_: &Table<TransactionStateWord>, cluster: &Cluster<'_>) -> Result<(), Problem> {
        has_tool(cluster)
    }
}

impl Verb<String> for verb::DescribeTransaction {
    fn check(id: &String, names: &Names, path: &Path) -> Result<(), Found> {
        transactional_id(names, id, path)
    }

    fn exists(_: &String, cluster: &Cluster<'_>) -> Result<(), Problem> {
        has_tool(cluster)
    }
}

impl Verb<Partition> for verb::DescribeProducers {
    fn check(of: &Partition, names: &Names, path: &Path) -> Result<(), Found> {
        partition_at(names, of.0, path)
    }

    fn exists(_: &Partition, cluster: &Cluster<'_>) -> Result<(), Problem> {
        has_tool(cluster)
    }
}

impl Verb<Partition> for verb::AbortTransaction {
    fn check(of: &Partition, names: &Names, path: &Path) -> Result<(), Found> {
        partition_at(names, of.0, path)
    }

    fn exists(_: &Partition, cluster: &Cluster<'_>) -> Result<(), Problem> {
        has_tool(cluster)
    }
}
