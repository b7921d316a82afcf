//! Executes the steps that commit a transaction from another process than the one that wrote it.

use super::Act;
use crate::base::nodes::Process;
use crate::language::grammar::step::verb;
use crate::language::syntax::problem::Problem;
use crate::runner::{At, Needs, Runner, Stop};
use kafka::command::{NodeCommand, TransactionCall};
use kafka::ids::NodeId;
use kafka::producer::Producer;
use kafka::time::Micros;

/// How long `prepare_transaction` waits for the producer's records.
const FLUSH_TIMEOUT: Micros = Micros(180_000_000);

fn producer<'a>(run: &'a Runner<'_>, node: NodeId) -> &'a Producer {
    match &*run.world.nodes.slot(node).process {
        Process::Producer(producer) => producer,
        _ => unreachable!("validation has checked that the node is a producer"),
    }
}

impl Act<String> for verb::PrepareTransaction {
    fn act(name: &String, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let node = run.running(std::slice::from_ref(name), &at.argument)?[0];
        run.heading(&format!("{name} flushes, and stores its producer id and epoch in a checkpoint"));
        // The producer first handles the records that earlier steps have given it.
        run.then_sleep(Micros(1_000));
        let flushed = move |run: &Runner<'_>| producer(run, node).flushed_transaction();
        let what = format!("{name} has an open transaction whose records are all acknowledged");
        run.then_check_until(what, FLUSH_TIMEOUT, move |run| flushed(run).is_some());
        run.then(move |run, _| {
            let prepared = flushed(run).zip(run.world.checks.ledger.transactions.current_of(node));
            let id = producer(run, node).transactional_id();
            run.applications.prepared.extend(id.zip(prepared));
            Ok(())
        });
        Ok(())
    }
}

impl Act<String> for verb::CommitPrepared {
    fn act(name: &String, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let node = run.running(std::slice::from_ref(name), &at.argument)?[0];
        let refuse =
            |what: String, help: &str| Err(Stop::Bad((at.argument.clone(), Problem::new(what).help(help))));
        let id = producer(run, node).transactional_id();
        let Some(&(identity, number)) = id.and_then(|id| run.applications.prepared.get(&id)) else {
            let what = format!("no transaction is prepared with the `transactional.id` of {name}");
            return refuse(what, "add a `prepare_transaction` step before this one");
        };
        if !producer(run, node).can_resume_transaction() {
            let what = format!("{name} has already called `initTransactions`");
            return refuse(what, "`kill` and `restart` it first, or use another producer with the same id");
        }
        run.heading(&format!("{name} resumes the prepared transaction, and calls commitTransaction"));
        run.applications.resumed.insert(node);
        run.world.checks.ledger.transactions.resume(node, number);
        run.sends.calls.made(node, TransactionCall::Commit);
        run.world.submit(node, NodeCommand::CommitPrepared(identity));
        Ok(())
    }

    fn needs(name: &String, run: &Runner<'_>, _: &At<'_>) -> Option<Needs> {
        run.world.nodes.find(name).map(Needs::Process)
    }
}
