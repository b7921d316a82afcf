//! Finds out why a scenario fails, and which changes would prevent the failure.
//!
//! 1. [`failure`]: the ways in which a run can fail. A run violates a property, loses records as its settings allow,
//!    does not meet a step, or has damage.
//! 2. [`case`]: a test case, which consists of a scenario, a Kafka release and a seed. A test case can be rerun with
//!    one of Kafka's behaviours changed, or with a step removed. Steps that cannot be carried out are skipped.
//! 3. [`search`]: identifies the cause of a failure by finding a fix ([`fixing_changes`]) that makes the run pass. A
//!    fix applies behaviours of later releases ([`change`]), or prevents known Kafka bugs ([`flaws`]). The fix must be
//!    relevant to the violated property (`scope`), and must also work with different timing (`confirm`). A known bug is
//!    accepted as the cause only if the run shows evidence of it (`evidence`), and the events that can start it were
//!    right ([`triggers`]).
//! 4. [`attribution`]: searches for the cause of every failure of a randomly generated test case. [`only_known`] checks
//!    whether all of those causes are known Kafka bugs.
//! 5. [`scenario_causes`]: finds the causes that are no flaw of Kafka, such as a setting or a default. [`finding`]
//!    combines both kinds of cause, for every failure of a run.
//! 6. [`trail`] walks back from a failure to its steps and settings, and [`mod@slice`] tells that as an excerpt of the
//!    story. [`harm`] chooses one occurrence of a damage for it, and [`record_life`] follows its record.
//! 7. [`longest_waits`] finds the waits that are worth explaining, and [`wait_parts`] divides them. [`stalls`] and
//!    [`brief`] say the same in one line, for summaries and reports.
//! 8. A change that is proposed in any way is run once ([`rerun`]), and judged by its [`ending`]. [`purpose`] says
//!    which steps it may leave out, and `setting_changes` which values a real cluster takes.

pub mod arrivals;
pub mod attribution;
pub mod brief;
mod candidates;
pub mod case;
pub mod change;
pub(crate) mod cleanup;
pub mod confirm;
mod deciding_event;
pub mod ending;
pub mod evidence;
pub mod executor;
pub mod explain;
pub mod failing_run;
pub mod failure;
pub mod finding;
pub mod fixing_changes;
pub mod flaws;
pub mod harm;
pub mod known;
pub mod limit;
pub mod longest_waits;
pub mod only_known;
mod path;
mod prevention;
pub mod purpose;
pub mod record_life;
mod releases;
mod replaced_settings;
pub mod replay;
pub mod rerun;
pub mod scenario_causes;
pub mod scope;
pub mod search;
mod setting_changes;
pub mod slice;
pub mod stalls;
pub mod support;
pub mod trail;
pub mod triggers;
pub mod wait_parts;
