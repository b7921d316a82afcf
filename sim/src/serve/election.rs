//! Lets a cluster elect leaders before it ends. A test may end right after it has killed a leader, and only the new
//! leader's log shows which acknowledged records are lost.

use crate::serve::session::verdict::Verdict;
use crate::serve::session::{Input, Inspection, Next, Snapshot, state};
use kafka::time::Time;
use simulator::scenarios::validate::ValidScenario;

/// The steps that wait for the elections. A minute is longer than the default session timeout of every release.
const STEPS: &str = r#"[{"say": "A partition has no leader, so the server waits for an election before it ends."}, {"skip": "1m"}]"#;

/// The progress of the wait for elections.
#[derive(Default)]
pub(super) enum ElectionWait {
    #[default]
    NotInspected,
    Needed,
    /// The list of steps with this id is running.
    Running(u64),
    Done,
}

impl ElectionWait {
    /// Returns the next action of a cluster that must end. `due` is the time of the next event, and `last_list` is the
    /// id of the last list of steps.
    pub fn next(&mut self, due: Time, last_list: &mut u64) -> Next {
        match self {
            ElectionWait::NotInspected => Next::Inspect,
            ElectionWait::Needed => {
                *last_list += 1;
                *self = ElectionWait::Running(*last_list);
                Next::Input(Input::Steps { id: *last_list, json: STEPS.to_owned() })
            }
            ElectionWait::Running(_) => Next::RunTo(due),
            ElectionWait::Done => Next::End,
        }
    }

    /// Decides whether the cluster must wait. Call this after [`ElectionWait::next`] has returned [`Next::Inspect`].
    pub fn inspect(&mut self, ready: &ValidScenario, run: &Inspection<'_, '_>) {
        // A verdict reads all logs, so the cheaper condition comes first.
        let is_needed = state::has_offline_partition(run.world())
            && Verdict::of(&Snapshot::of(ready, run)).has_unavailable_records();
        *self = if is_needed { ElectionWait::Needed } else { ElectionWait::Done };
    }

    pub fn on_list_done(&mut self, id: u64) {
        if matches!(self, ElectionWait::Running(own) if *own == id) {
            *self = ElectionWait::Done;
        }
    }
}
