//! Executes the steps for power loss and disk faults.

use super::Act;
use crate::base::facts::{DiskFault, Survives};
use crate::language::grammar::step::disks::{DiskStep, Fault, PowerOff, SurvivesWord};
use crate::language::grammar::step::verb;
use crate::language::syntax::problem::Problem;
use crate::runner::{At, EffectTracker, Needs, Runner, Stop};
use kafka::ids::{NodeId, TopicPartition};

impl Act<PowerOff> for verb::PowerOff {
    fn ends(off: &PowerOff, run: &Runner<'_>, earlier: &mut EffectTracker) {
        run.who(&off.node).into_iter().for_each(|node| earlier.stops(node, run.world.now(), true));
    }

    fn no_effect(off: &PowerOff, run: &Runner<'_>) -> Option<String> {
        let is_off = !run.machine(run.who(&off.node)?).powered;
        is_off.then(|| format!("the machine of {node} is already powered off", node = off.node))
    }

    fn act(off: &PowerOff, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let (node, node_name) = run.find(&off.node, &at.argument.key("node"))?;
        let (survives, data_loss) = match off.survives {
            SurvivesWord::Nothing => (Survives::Nothing, "unflushed data is lost"),
            SurvivesWord::SomePrefix => (Survives::SomePrefix, "some unflushed data is lost"),
            SurvivesWord::AnySubset => (Survives::AnySubset, "any unflushed write may be lost"),
            SurvivesWord::TornTail => {
                (Survives::TornTail, "the last unflushed write to each file loses its second half")
            }
        };
        run.heading(&format!("power off {node_name}: {data_loss}"));
        run.world.power_off(node, survives);
        Ok(())
    }
}

impl Fault {
    /// Returns the heading that the run prints for this fault on the disk of `node`. Also returns the faults to inject
    /// into the simulated disk.
    fn text_and_faults(&self, node: &str) -> (String, Vec<DiskFault>) {
        match self {
            Fault::Broken => (format!("the disk of {node} fails: EIO"), vec![DiskFault::Broken(true)]),
            Fault::Full => (format!("the disk of {node} is full: ENOSPC"), vec![DiskFault::Full(true)]),
            Fault::Repaired => (
                format!("the disk of {node} works again"),
                vec![DiskFault::Broken(false), DiskFault::Full(false)],
            ),
            Fault::Slow(1) => (format!("the disk of {node} runs at normal speed"), vec![DiskFault::Slow(1)]),
            Fault::Slow(factor) => {
                (format!("the disk of {node} is {factor} times slower"), vec![DiskFault::Slow(*factor)])
            }
            Fault::WrittenBack => (
                format!("the disk of {node} is synced: the page cache is written to disk"),
                vec![DiskFault::WrittenBack],
            ),
            Fault::Rot(rot) => {
                let fault = DiskFault::Rot { file: rot.file.clone(), position: rot.position };
                let (file, position) = (&rot.file, rot.position);
                (
                    format!("the disk of {node} is corrupted: a bit flips in {file} at byte {position}"),
                    vec![fault],
                )
            }
            Fault::Unreadable(file) => {
                let fault = DiskFault::Unreadable { file: file.clone(), fails: true };
                (format!("the disk of {node} has a bad sector: {file} cannot be read"), vec![fault])
            }
            Fault::Readable(file) => {
                let fault = DiskFault::Unreadable { file: file.clone(), fails: false };
                (format!("the disk of {node} recovers: {file} can be read again"), vec![fault])
            }
            Fault::Lose(file) => {
                (format!("the disk of {node} loses {file}"), vec![DiskFault::Lose { file: file.clone() }])
            }
            Fault::Wipe => (format!("the disk of {node} is replaced by an empty one"), vec![DiskFault::Wipe]),
        }
    }
}

impl Act<DiskStep> for verb::Disk {
    /// Called before a `disk` step changes the state of a disk. Checks that the faults which earlier scenario steps
    /// injected into the same disk have had an effect.
    fn ends(disk: &DiskStep, run: &Runner<'_>, earlier: &mut EffectTracker) {
        let of = run.who(&disk.at);
        run.check_ended(earlier, |needs| matches!(needs, Needs::Disk(node, _) if Some(*node) == of));
    }

    fn no_effect(disk: &DiskStep, run: &Runner<'_>) -> Option<String> {
        let (broken, full, slow) = run.world.disk(run.who(&disk.at)?).troubles();
        if disk.fault == Fault::Repaired && !broken && !full && slow > 1 {
            return Some(
                "`repaired` ends only `broken` and `full`; to end a slow disk, write {\"slow\": 1}"
                    .to_owned(),
            );
        }
        let is_so = match disk.fault {
            Fault::Broken => broken,
            Fault::Full => full,
            Fault::Repaired => !broken && !full,
            Fault::Slow(factor) => slow == u64::from(factor),
            _ => false,
        };
        is_so.then(|| {
            format!("the disk of {node} is already in the state that this step sets", node = disk.at)
        })
    }

    fn act(disk: &DiskStep, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let (node, node_name) = run.find(&disk.at, &at.argument.key("at"))?;
        let (mut text, faults) = disk.fault.text_and_faults(&node_name);
        let (_, _, slow) = run.world.disk(node).troubles();
        if disk.fault == Fault::Repaired && slow > 1 {
            text += ", but stays slow";
        }
        run.heading(&text);
        let partitions = match disk.fault {
            Fault::Rot(_) => run.world.nodes.control_plane().partitions(),
            _ => Vec::new(),
        };
        let readable = |run: &Runner<'_>, of: TopicPartition| run.observed().batches_on_disk(node, of);
        let before: Vec<_> = partitions.iter().map(|of| readable(run, *of)).collect();
        for fault in faults {
            if !run.world.disk_fault(node, fault) {
                let problem = Problem::new(format!(
                    "cannot inject the disk fault: its file or byte position does not exist on the disk of \
                     {node_name} at this point"
                ));
                return Err(Stop::Bad((at.argument.key("fault"), problem)));
            }
        }
        for (of, before) in partitions.into_iter().zip(before) {
            if let Some(batch) = before.get(readable(run, of).len()) {
                run.world.recorder.damaged(node, of, batch.header.base_offset);
            }
        }
        Ok(())
    }

    fn needs(disk: &DiskStep, run: &Runner<'_>, _: &At<'_>) -> Option<Needs> {
        run.who(&disk.at).map(|node: NodeId| Needs::Disk(node, run.world.disk(node).felt()))
    }
}
