//! The work of `trial report`: runs standard incidents against the user's cluster, and measures what they cost.
//!
//! 1. `subject` takes the cluster and its applications from the user's file, and `faults` adds an incident.
//!    `rolls` says how its nodes return from a rolling restart.
//! 2. `runs` runs each incident with several seeds, and at each role that `aims` finds. `costs` measures a run.
//! 3. `remedies` tries single settings on the worst incidents, and runs all incidents again with the best one.
//! 4. `upgrade` runs the incidents in another release, and selects the known changes that apply to the file.
//! 5. `risks` finds the settings that allow a loss or an outage, and `overrides` each `--set` without effect.
//! 6. `findings` collects all this, and `markdown` and `json` write it. The report begins with the `conclusions`
//!    and the `comparison`.

mod aims;
mod comparison;
mod conclusions;
pub mod costs;
mod faults;
pub mod findings;
pub mod incidents;
pub mod input;
pub mod json;
pub mod markdown;
pub mod overrides;
pub mod remedies;
pub mod replay;
mod risks;
pub mod rolls;
pub mod runs;
pub mod subject;
pub mod upgrade;
