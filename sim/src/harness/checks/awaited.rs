//! Says what a run was waiting for when it was stopped.

use super::baseline::named;
use super::flow::Flows;
use crate::harness::run_history::ClusterHistory;
use simulator::base::layout::counted;

/// Returns a clause about a run that has not reached its verdict.
pub(crate) fn awaited(cluster: &ClusterHistory) -> String {
    let service = cluster.service.as_ref().expect("a run of `trial test` has a service");
    if service.plan.is_test() {
        return "it waited for the command to end".to_owned();
    }
    let flows = Flows::of(service);
    for flow in &flows.all {
        let mut missing = flow.findings.iter().filter(|finding| finding.breach.is_passed().is_some());
        if let Some(first) = missing.next() {
            return format!(
                "it waited for {records} of {input} to reach {outputs}, first {id}",
                records = counted(1 + missing.count() as u64, "record", "records"),
                input = flow.expectation.input,
                outputs = flow.outputs(),
                id = named(&first.id)
            );
        }
    }
    if let Some(Err(failure)) = &service.observed.system.check {
        return format!("it waited for the check to pass, but {}", failure.message);
    }
    if let Some(partition) = flows.unfinished {
        return format!("it waited for the service to finish {partition}");
    }
    if service.observed.logs.values().all(|log| log.entries.is_empty()) {
        return "it waited for the programs to start, and had fed nothing".to_owned();
    }
    "no output was known to be missing".to_owned()
}
