//! What Trial's other packages call: the `trial` binary, the WebAssembly module, the tests and the benchmarks. None of
//! it is for users.

#![allow(missing_docs, reason = "each item is documented where it is defined")]

pub use crate::analysis::playground::answer;
#[cfg(feature = "cli")]
pub use with_cli::*;

#[cfg(feature = "cli")]
mod with_cli {
    pub use crate::cli::main;
    pub use crate::library::seeds::asked as asked_seeds;
    pub use crate::scenarios::output::era_table::era_table;
    pub use crate::scenarios::output::{deciding_rule, reference, report, what_if};
    pub use crate::scenarios::text::{parse, schema};
    pub use crate::search::explore::{found, line_reading, parts, report as search_report};
    pub use crate::search::variants::Variants;

    pub mod log {
        pub use crate::cli::log::{set_up_from_environment, subscriber};
    }

    pub mod museum {
        pub use crate::search::catalogue::category::BugCategory;
        pub use crate::search::catalogue::flaws::{FLAWS, FixedBy, Flaw, key_of};
        pub use crate::search::catalogue::planted::{
            Planted, PlantedTrial, category_of, found_by, mutations,
        };
        pub use crate::search::catalogue::results_file::{Mutation, ResultsFile};
        pub use crate::search::catalogue::table::Museum;
        pub use crate::search::catalogue::work::Place;
    }

    pub mod recording {
        pub use crate::analysis::recording::compare::{Comparison, compare, compare_within, play_kept};
        pub use crate::analysis::recording::file::Recording;
        pub use crate::analysis::recording::report;
    }

    pub mod shrink {
        pub use crate::search::shrink::order::{Order, Shrunk};
        pub use crate::search::shrink::{diagnose, shrink};
    }

    pub mod upgrade {
        pub use crate::analysis::upgrade::changes::Upgrade;
        pub use crate::analysis::upgrade::{json, stories, text};
    }

    pub mod view {
        pub use crate::analysis::view::model::ViewModel;
        pub use crate::analysis::view::{mermaid, page, perfetto, trace};
    }
}
