//! Checks the steps with which applications send records and read assigned partitions.

use super::Verb;
use super::transactions::in_transaction;
use crate::language::check::effects::EffectContext;
use crate::language::check::mentions::{destination, partitions};
use crate::language::check::names::{ClientKind, Names};
use crate::language::check::size::Size;
use crate::language::grammar::step::applications::{Consume, Produce, SIZE, Workload};
use crate::language::grammar::step::verb;
use crate::language::grammar::words::{Many, Role};
use crate::language::limits::{SEND_RECORDS, STEP_BYTES, STEP_RECORDS, VALUE_BYTES};
use crate::language::syntax::problem::{Found, Problem};
use crate::language::syntax::source::Path;

fn size_of_value(size: u32, path: &Path) -> Result<(), Found> {
    if (1..=VALUE_BYTES).contains(&size) {
        return Ok(());
    }
    Err((
        path.clone(),
        Problem::new(format!("a record value must have 1 to {VALUE_BYTES} bytes, not {size}")),
    ))
}

fn amount(records: u64, size: u64, path: &Path) -> Result<(), Found> {
    if !(1..=STEP_RECORDS).contains(&records) {
        let problem = Problem::new(format!("a step must send 1 to {STEP_RECORDS} records, not {records}"));
        return Err((path.clone(), problem));
    }
    if records.saturating_mul(size) > STEP_BYTES {
        return Err((
            path.clone(),
            Problem::new(format!("a step can send at most {STEP_BYTES} bytes of records")),
        ));
    }
    Ok(())
}

impl Verb<Produce> for verb::Produce {
    fn names(produce: &Produce, names: &mut Names, path: &Path) -> Result<(), Found> {
        let doer = match &produce.by {
            Some(by) => names.declared(by, ClientKind::Producer, &path.key("by"))?,
            None => names.producer_with(produce.acks),
        };
        names.check_acks(&doer, produce.acks, path)?;
        names.doers.add(path, doer);
        names.sends_nameless |= produce.nameless().is_some();
        names.keys.extend(produce.key.clone());
        if let Some(value) = produce.single_value() {
            names.value(value, &path.key("value"))?;
        }
        let mut values = produce.values.iter().flatten().enumerate();
        values.try_for_each(|(index, value)| names.value(value, &path.key("values").index(index)))
    }

    fn check(produce: &Produce, names: &Names, path: &Path) -> Result<(), Found> {
        destination(names, produce.to, &path.key("to"))?;
        let forms =
            [produce.single_value().is_some(), produce.values.is_some(), produce.nameless().is_some()];
        if forms.iter().filter(|given| **given).count() != 1 {
            return Err((
                path.clone(),
                Problem::new("expected exactly one of `value`, `values` and `count`"),
            ));
        }
        if produce.values.as_ref().is_some_and(Vec::is_empty) {
            return Err((path.key("values"), Problem::new("`values` is empty; expected at least one value")));
        }
        if produce.size.is_some() && produce.count.is_none() {
            let problem = Problem::new("`size` requires `count`: only generated records can be given a size");
            return Err((path.name("size"), problem));
        }
        if produce.every.is_some() && produce.values.is_none() && produce.count.is_none() {
            return Err((
                path.name("every"),
                Problem::new(
                    "`every` requires `values` or `count`, because it sets the interval between records",
                ),
            ));
        }
        if let Some(count) = produce.count {
            size_of_value(produce.size.unwrap_or(1), &path.key("size"))?;
            amount(count, u64::from(produce.size.unwrap_or(SIZE)), &path.key("count"))?;
        }
        Ok(())
    }

    fn size(produce: &Produce, size: &mut Size, _: &Names, path: &Path) -> Result<(), Found> {
        match produce.nameless() {
            Some((count, each)) => {
                size.sent(count, count.saturating_mul(u64::from(each)), &path.key("count"))
            }
            None => {
                let bytes = produce.named().map(String::len).sum::<usize>();
                size.sent(produce.named().count() as u64, bytes as u64, path)
            }
        }
    }

    fn effect(_: &Produce, whole: &EffectContext<'_>, path: &Path) -> Result<(), Found> {
        in_transaction(whole, whole.names.doers.of(path), path)
    }
}

impl Verb<Consume> for verb::Consume {
    fn names(consume: &Consume, names: &mut Names, path: &Path) -> Result<(), Found> {
        names.done_by(consume.by.as_deref(), ClientKind::Consumer, path)
    }

    fn check(consume: &Consume, names: &Names, path: &Path) -> Result<(), Found> {
        partitions(names, &consume.from, &path.key("from"))
    }
}

impl Workload {
    pub(crate) fn records(&self) -> u64 {
        u64::from(self.records.unwrap_or(1))
    }
}

impl Verb<Workload> for verb::Workload {
    fn names(workload: &Workload, names: &mut Names, path: &Path) -> Result<(), Found> {
        names.sends_nameless = true;
        names.done_by(workload.by.as_deref(), ClientKind::Producer, path)
    }

    fn check(workload: &Workload, names: &Names, path: &Path) -> Result<(), Found> {
        for (index, to) in workload.to.0.iter().enumerate() {
            destination(names, *to, &path.key("to").index(index))?;
        }
        if workload.every.0.0 == 0 {
            return Err((
                path.key("every"),
                Problem::new("`every`, the interval between the workload's sends, must be more than 0"),
            ));
        }
        if workload.count.is_some() == workload.during.is_some() {
            return Err((
                path.clone(),
                Problem::new("expected exactly one of `count` and `for`, to say when the workload ends"),
            ));
        }
        let (records, each) = (workload.records(), workload.size.unwrap_or(SIZE));
        if !(1..=SEND_RECORDS).contains(&records) {
            let what = "`records`, the number of records that the workload sends in each interval,";
            return Err((path.key("records"), Problem::new(format!("{what} must be 1 to {SEND_RECORDS}"))));
        }
        size_of_value(each, &path.key("size"))?;
        let (sends, key) = workload.sends();
        amount(sends.saturating_mul(records), u64::from(each), &path.key(key))
    }

    fn size(workload: &Workload, size: &mut Size, _: &Names, path: &Path) -> Result<(), Found> {
        let (sends, key) = workload.sends();
        let records = sends.saturating_mul(workload.records());
        let bytes = records.saturating_mul(u64::from(workload.size.unwrap_or(SIZE)));
        size.sent(records, bytes, &path.key(key))
    }

    fn effect(_: &Workload, whole: &EffectContext<'_>, path: &Path) -> Result<(), Found> {
        in_transaction(whole, whole.names.doers.of(path), path)
    }
}

impl Verb<Role> for verb::Resend {
    fn check(producer: &Role, names: &Names, path: &Path) -> Result<(), Found> {
        let clients = names.clients.iter().filter(|client| client.kind == ClientKind::Producer);
        let mut producers = clients.map(|client| &*client.name);
        match producer {
            Role::Node(name) if producers.clone().any(|known| known == name) => Ok(()),
            _ => {
                let problem = Problem::new(format!("there is no producer `{producer}`"));
                Err((path.clone(), problem.near_or_list(&producer.to_string(), producers.by_ref())))
            }
        }
    }
}

impl Verb<Many<String>> for verb::StopWorkload {
    fn check(by: &Many<String>, names: &Names, path: &Path) -> Result<(), Found> {
        let mut producers = by.0.iter().enumerate();
        producers.try_for_each(|(index, name)| {
            names.declared(name, ClientKind::Producer, &path.index(index)).map(drop)
        })
    }

    fn needs_time(_: &Many<String>) -> bool {
        false
    }
}
