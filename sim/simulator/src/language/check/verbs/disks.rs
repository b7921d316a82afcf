//! Checks the steps for power loss and disk faults.

use super::Verb;
use super::capacity::limit_machine;
use crate::language::check::mentions::{NodeKinds, factor, role};
use crate::language::check::names::Names;
use crate::language::grammar::step::disks::{DiskStep, Fault, PowerOff};
use crate::language::grammar::step::verb;
use crate::language::syntax::problem::Found;
use crate::language::syntax::source::Path;

impl Verb<PowerOff> for verb::PowerOff {
    fn check(off: &PowerOff, names: &Names, path: &Path) -> Result<(), Found> {
        role(names, &off.node, NodeKinds::Processes, &path.key("node"))
    }

    /// A power loss discards unflushed data immediately, so the step has an effect even if no virtual time passes after
    /// it.
    fn needs_time(_: &PowerOff) -> bool {
        false
    }
}

impl Verb<DiskStep> for verb::Disk {
    fn names(disk: &DiskStep, names: &mut Names, _: &Path) -> Result<(), Found> {
        if matches!(disk.fault, Fault::Slow(2..)) {
            limit_machine(&disk.at, names);
        }
        Ok(())
    }

    fn check(disk: &DiskStep, names: &Names, path: &Path) -> Result<(), Found> {
        if let Fault::Slow(slow) = disk.fault {
            factor(slow, &path.key("fault").key("slow"))?;
        }
        role(names, &disk.at, NodeKinds::Controllers, &path.key("at"))
    }

    /// Returns whether virtual time must pass after this `disk` step for the step to have an effect. This is true if
    /// the step starts a lasting fault, such as a full disk. Other `disk` steps, such as a repair, may be the last step
    /// of a scenario.
    fn needs_time(disk: &DiskStep) -> bool {
        matches!(disk.fault, Fault::Broken | Fault::Full | Fault::Unreadable(_) | Fault::Slow(2..))
    }
}
