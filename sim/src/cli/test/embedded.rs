//! `trial test` inside the process of a Rust test, for [`crate::test`].

use super::{Caller, Test, found, run_all};
use crate::cli::out::Out;
use clap::{Args, FromArgMatches};
use simulator::scenarios::problem::Problem;
use std::ffi::OsString;
use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::sync::atomic::AtomicBool;

pub(crate) struct Embedded<'a> {
    /// The name of the test.
    pub name: &'a str,
    pub options: &'a [&'a str],
    pub command: Vec<OsString>,
    /// The default of `--found`.
    pub found: PathBuf,
}

impl Embedded<'_> {
    /// Runs `seeds`, or else those of the options. Returns the output, and the first seed that has failed.
    pub fn run(self, seeds: Option<RangeInclusive<u64>>) -> Result<(String, Option<u64>), Problem> {
        let parser = Test::augment_args(clap::Command::new("trial::test").no_binary_name(true));
        let invalid =
            |error: clap::Error| Problem::new(error.to_string().trim_start_matches("error: ").to_owned());
        let matches = parser.try_get_matches_from(self.options).map_err(invalid)?;
        let mut arguments =
            Test { command: self.command, ..Test::from_arg_matches(&matches).map_err(invalid)? };
        if matches.value_source("found") == Some(clap::parser::ValueSource::DefaultValue) {
            arguments.found = self.found;
        }
        if let Some((first, last)) = seeds.map(RangeInclusive::into_inner) {
            arguments.which.seed = (first == last).then_some(first);
            arguments.seeds = Some(first..last.saturating_add(1));
        }
        let name = found::name_of(&[self.name.replace("::", "-").into()]);
        let (mut out, interrupted) = (Out::captured(), AtomicBool::new(false));
        let (_, failed) =
            run_all(&arguments, Caller { name, interrupted: &interrupted, is_embedded: true }, &mut out)?;
        Ok((out.into_text(), failed))
    }
}
