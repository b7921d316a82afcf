//! Shrinker pass that makes a scenario send fewer records. It also gives the records explicit values, so that the
//! printed events of the run can identify a lost record.

use super::edits::{record_names, with_step};
use simulator::language::grammar::file::Scenario;
use simulator::language::grammar::step::{Produce, RecordValue, Step, Workload};
use simulator::language::grammar::words::Many;

/// Returns copies of a scenario in which one `produce` or `workload` step sends fewer records.
pub fn fewer(plan: &Scenario) -> Vec<Scenario> {
    let mut candidates = Vec::new();
    for (index, step) in plan.steps.iter().enumerate() {
        let smaller: Vec<Step> = match step {
            Step::Produce(produce) => smaller_produce(plan, produce).into_iter().map(Step::Produce).collect(),
            Step::Workload(workload) => smaller_workload(plan, workload),
            _ => continue,
        };
        candidates.extend(smaller.into_iter().map(|step| with_step(plan, index, step)));
    }
    candidates
}

fn smaller_produce(plan: &Scenario, produce: &Produce) -> Vec<Produce> {
    let mut all = Vec::new();
    if let Some(values) = &produce.values {
        for value in values {
            let (value, values) = (Some(RecordValue::Text(value.clone())), None);
            all.push(Produce { value, values, every: None, ..produce.clone() });
        }
        let half = values.len() / 2;
        if half > 1 {
            for values in [&values[..half], &values[half..]] {
                all.push(Produce { values: Some(values.to_vec()), ..produce.clone() });
            }
        }
        if values.len() > 2 {
            for index in 0..values.len() {
                let mut fewer = values.clone();
                fewer.remove(index);
                all.push(Produce { values: Some(fewer), ..produce.clone() });
            }
        }
    }
    if let Some(count) = produce.count {
        all.push(named(plan, produce));
        if count > 1 {
            all.push(Produce { count: Some(1), ..produce.clone() });
            all.push(Produce { count: Some(count / 2), ..produce.clone() });
        }
        if produce.size.is_some() {
            all.push(Produce { size: None, ..produce.clone() });
        }
    }
    if produce.every.is_some() {
        all.push(Produce { every: None, ..produce.clone() });
    }
    if produce.key.is_some() {
        all.push(Produce { key: None, ..produce.clone() });
    }
    all
}

/// Returns a copy of a scenario's `produce` step that sends only one record. The record gets an explicit value, such as
/// `m1`, instead of a generated one.
fn named(plan: &Scenario, produce: &Produce) -> Produce {
    let value = Some(RecordValue::Text(free_name(plan)));
    Produce { value, values: None, count: None, size: None, every: None, ..produce.clone() }
}

fn smaller_workload(plan: &Scenario, workload: &Workload) -> Vec<Step> {
    let mut all = Vec::new();
    for partition in &workload.to.0 {
        let produce = Produce {
            to: *partition,
            value: Some(RecordValue::Text(free_name(plan))),
            values: None,
            count: None,
            size: None,
            acks: None,
            by: workload.by.clone(),
            key: None,
            every: None,
        };
        all.push(Step::Produce(produce));
    }
    let mut with = |change: &dyn Fn(&mut Workload)| {
        let mut smaller = workload.clone();
        change(&mut smaller);
        if smaller != *workload {
            all.push(Step::Workload(smaller));
        }
    };
    for partition in &workload.to.0 {
        with(&|smaller| smaller.to = Many(vec![*partition]));
    }
    let every = workload.every.0.0;
    let sends = workload.count.or(workload.during.map(|during| during.0.0.div_ceil(every))).unwrap_or(1);
    for fewer in [sends / 4, sends / 2, sends - 1] {
        if fewer > 0 {
            with(&|smaller| (smaller.count, smaller.during) = (Some(fewer), None));
        }
    }
    with(&|smaller| smaller.records = None);
    with(&|smaller| smaller.size = None);
    all
}

/// Returns the first of the record values `m1`, `m2`, ... that the scenario does not use yet.
fn free_name(plan: &Scenario) -> String {
    let taken = record_names(&plan.steps);
    let free = (1..).map(|number| format!("m{number}")).find(|name| !taken.contains(name));
    free.expect("an unused record name always exists")
}
