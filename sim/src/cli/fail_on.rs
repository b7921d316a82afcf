//! The option `--fail-on` of `trial serve`.

use clap::Args;
use simulator::history::accounts::external::FailOn;
use std::collections::BTreeSet;

/// The findings about an application that fail its verdict in addition to losses.
#[derive(Args, Debug)]
pub struct FailOnOption {
    /// Also fail if a record is `duplicated` in a topic, `repeated` by a consumer, or `pending`. Takes a list, as in
    /// duplicated,pending.
    #[arg(long, value_name = "FINDINGS", value_delimiter = ',', hide_possible_values = true)]
    fail_on: Vec<FailOn>,
}

impl FailOnOption {
    pub fn findings(&self) -> BTreeSet<FailOn> {
        self.fail_on.iter().copied().collect()
    }

    /// Returns the option as it is written on a command line, if it is given.
    pub fn as_argument(&self) -> Option<String> {
        let names: Vec<&str> = self.findings().into_iter().map(FailOn::name).collect();
        (!names.is_empty()).then(|| format!("--fail-on {}", names.join(",")))
    }
}
