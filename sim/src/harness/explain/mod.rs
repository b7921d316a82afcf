//! Says what a history shows.
//!
//! `explanation` tells the life of one record, for `trial test` and `trial why` alike. Which of its requests are shown
//! depends on what is known to be wrong: `mistake` selects them if its output breaks an expectation, and `reported` if
//! the application's reports show a failure. `route` follows an id through a system. `report` describes a whole run.

mod account;
mod explanation;
mod mistake;
mod report;
mod reported;
mod route;
mod wording;

pub(crate) use explanation::Explanation;
pub(crate) use report::Report;
pub(super) use wording::{stall, story_of_transfer};
