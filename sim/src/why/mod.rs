//! Why a plan fails, and why it could have been otherwise.
//!
//! 1. [`failure`]: what is wrong with a run: a property that is violated, or a loss that was declared.
//! 2. [`case`]: a plan, an era and a seed, run leniently, also with a rule decided otherwise or a step left out.
//! 3. [`search`]: its cause, found as a [`cure`]: rules that later releases [`change`], or [`known`] flaws that are
//!    prevented. A candidate must belong to the property (`scope`), have its evidence in the run (`evidence`), and make
//!    the difference under other timings too (`confirm`). [`causes`]: the same for every failure of a trial of `trial
//!    explore`; [`only_known`]: whether a trial fails by known flaws alone.
//! 4. [`mod@slice`]: the events without which it would not have happened, in the story's words, backwards from the claim.
//! 5. [`otherwise`]: every rule of the next releases, and every step removed, in turn: does it still break?
//! 6. [`chances`]: how likely the failure was, at each moment of the run: where that jumps it was decided.
//! 7. [`report`] puts it into words, and into data.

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
