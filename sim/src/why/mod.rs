//! Explains why a scenario fails, and which changes would prevent the failure.
//!
//! 1. [`failure`]: how a run fails, by a violated property or by a record loss that the settings allow.
//! 2. [`case`]: a scenario, a release and a seed, rerun optionally with a rule overridden or a step removed. Steps that
//!    cannot be carried out are skipped.
//! 3. [`search`]: finds the cause by finding a fix ([`cure`]). A fix applies behaviours that later releases [`change`],
//!    or prevents [`known`] flaws. A candidate fix must be relevant to the violated property (`scope`), the run must
//!    show evidence of the flaw (`evidence`), and the fix must also work under other timings (`confirm`). [`causes`]
//!    does this for every failure of a random test run. [`only_known`] checks whether known flaws are the only causes.
//! 4. [`mod@slice`]: selects the events that led to the failure, by following their causes backwards from the
//!    violation.
//! 5. [`otherwise`]: checks whether the case still fails with each rule of a later release, and without each step.
//! 6. [`chances`]: the probability of the failure at each point of the run. A jump shows where it was decided.
//! 7. [`report`]: formats the results as text and as JSON.

pub mod case;
pub mod causes;
pub mod chances;
pub mod change;
mod confirm;
pub mod crew;
pub mod cure;
mod evidence;
pub(crate) mod explain;
pub mod failure;
pub mod known;
pub mod only_known;
pub mod otherwise;
mod related;
pub mod report;
mod scope;
pub mod search;
pub mod slice;

pub(crate) use confirm::Support;
