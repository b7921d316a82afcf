//! What Trial's other packages call: the `trial` binary, the WebAssembly module, the tests and the benchmarks. None of
//! it is for users.

#![allow(missing_docs, reason = "each item is documented where it is defined")]

#[cfg(feature = "stories")]
pub use crate::cli::main_with;
pub use crate::commands::playground::answer;
#[cfg(feature = "cli")]
pub use with_cli::*;

#[cfg(feature = "cli")]
mod with_cli {
    pub use crate::cli::main;
    pub use crate::commands::search::{found, line_reading, parts, report as search_report};
    pub use crate::commands::variants::Variants;
    pub use crate::commands::what_if;
    pub use crate::input::{parse, schema};
    pub use crate::library::seeds::asked as asked_seeds;
    pub use crate::output::era_table::era_table;
    pub use crate::output::{deciding_rule, reference, run_report};

    pub mod log {
        pub use crate::cli::log::{set_up, subscriber};
    }

    pub mod museum {
        pub use crate::commands::museum::category::BugCategory;
        pub use crate::commands::museum::flaws::{FLAWS, FixedBy, Flaw, key_of};
        pub use crate::commands::museum::planted::{Planted, PlantedTrial, category_of, found_by, mutations};
        pub use crate::commands::museum::results_file::{Mutation, ResultsFile};
        pub use crate::commands::museum::table::Museum;
        pub use crate::commands::museum::work::Place;
    }

    pub mod recording {
        pub use crate::commands::compare::comparison::{Comparison, compare, compare_within, play_kept};
        pub use crate::commands::compare::file::Recording;
        pub use crate::commands::compare::report;
    }

    pub mod shrink {
        pub use crate::commands::shrink::order::{Order, Shrunk};
        pub use crate::commands::shrink::{diagnose, shrink};
    }

    pub mod upgrade {
        pub use crate::commands::upgrade::changes::Upgrade;
        pub use crate::commands::upgrade::{json, stories, text};
    }

    pub mod view {
        pub use crate::commands::view::model::ViewModel;
        pub use crate::commands::view::{mermaid, page, perfetto, trace};
    }
}
