//! Options that several commands share, and the parsers of all option values.

use crate::commands::search::line_reading;
use crate::formats::numbers::whole;
use clap::builder::{PossibleValue, TypedValueParser};
use clap::{Args, ValueEnum};
use kafka::rules::{Rules, plain_name};
use simulator::language::check::eras::{can_run, read_override as rule};
use simulator::language::check::given;
pub use simulator::language::check::given::read as setting;
use simulator::language::grammar::words::Span;
use simulator::trials::part::Part;
use std::ffi::OsStr;
use std::ops::Range;
use std::sync::LazyLock;
use std::time::Duration;

/// The last heading in the help of a command. Its options concern Trial itself, not the simulated cluster.
pub const DEBUGGING: &str = "Debugging Trial";

/// The output format of a command.
#[derive(Copy, Clone, PartialEq, Eq, Debug, ValueEnum)]
pub enum Format {
    /// Human-readable text.
    Text,
    /// JSON, one object per line.
    Json,
}

/// The options that select the release and the seed of a run.
#[derive(Args, Debug)]
pub struct Which {
    /// The Kafka release to simulate: `2.8.1`, or `2.8` for the last 2.8.x. The default is the first of these that the
    /// scenario file has: (1) the `story_release` field; (2) the first release in the `trace` field; (3) the newest
    /// release that is expected to fail; (4) the newest release with a verdict.
    #[arg(
        long,
        value_name = "RELEASE",
        hide_possible_values = true,
        value_parser = Completed { parse: |text| Ok(text.to_owned()), known: &RELEASES }
    )]
    pub era: Option<String>,
    /// The random seed. The default is the scenario file's seed, or 0. Seed 0 has fixed latency and timers.
    #[arg(long, allow_negative_numbers = true, value_parser = seed)]
    pub seed: Option<u64>,
}

/// The `--rule` option.
#[derive(Args, Debug)]
pub struct Overrides {
    /// Override one rule. `trial eras --list` lists the rules. May be given several times.
    #[arg(
        long,
        value_name = "NAME=VALUE",
        hide_possible_values = true,
        value_parser = Completed { parse: rule, known: &RULES }
    )]
    pub rule: Vec<(String, String)>,
}

/// The option that overrides Kafka settings of a scenario file or a plan.
#[derive(Args, Debug)]
pub struct Settings {
    /// Override a Kafka setting for every topic, broker or client that has it, or only for the one named in the prefix.
    /// Also takes the keys of `machines` and `application`, such as `cores`. May be given several times. The file's
    /// verdicts are then shown, but not checked.
    #[arg(long, value_name = "[TARGET.]SETTING=VALUE", value_parser = setting)]
    pub set: Vec<(String, String)>,
}

/// The option that sets the number of worker threads.
#[derive(Args, Debug)]
pub struct Workers {
    /// The number of trials to run in parallel. The default is one per processor.
    #[arg(long, value_name = "N", allow_negative_numbers = true, value_parser = jobs)]
    pub jobs: Option<usize>,
}

/// The maximum number of random seeds that the user may ask one `trial` command to run.
pub const MOST_SEEDS: u64 = 100_000_000;

/// Parses a range of seeds, `A..B`.
pub fn seeds(text: &str) -> Result<Range<u64>, String> {
    const EXPECTED: &str = "expected A..B with A below B, as in 0..1000; B is not included";
    let (from, until) = text.split_once("..").ok_or(EXPECTED)?;
    let number = |text: &str| text.trim().parse::<u64>().map_err(|_| EXPECTED.to_owned());
    let range = number(from)?..number(until)?;
    if range.is_empty() {
        return Err(EXPECTED.to_owned());
    }
    if range.end - range.start > MOST_SEEDS {
        return Err(format!("the range may have at most {MOST_SEEDS} seeds"));
    }
    Ok(range)
}

pub fn part(text: &str) -> Result<Part, String> {
    Part::read(text, &|name| std::env::var(name).ok().filter(|value| !value.is_empty()))
}

pub fn trials(text: &str) -> Result<usize, String> {
    at_least_one(text, MOST_SEEDS)
}

fn jobs(text: &str) -> Result<usize, String> {
    at_least_one(text, 1024)
}

fn at_least_one(text: &str, most: u64) -> Result<usize, String> {
    whole(text, 1..=most).map(|number| number as usize)
}

pub fn moments(text: &str) -> Result<u64, String> {
    whole(text, 1..=10_000)
}

pub fn futures(text: &str) -> Result<u32, String> {
    whole(text, 0..=10_000).map(|number| number as u32)
}

pub fn event(text: &str) -> Result<u64, String> {
    whole(text, 0..=u64::MAX)
}

pub fn lines(text: &str) -> Result<usize, String> {
    whole(text, 0..=u64::from(u32::MAX)).map(|number| number as usize)
}

/// Parses a positive duration of real time.
pub fn wall_time(text: &str) -> Result<Duration, String> {
    let span = Span::parse(text)?;
    match span.0.0 {
        0 => Err("expected a duration above zero, as in 10m".to_owned()),
        micros => Ok(Duration::from_micros(micros)),
    }
}

/// A value parser that also offers known values for shell completion. It accepts whatever `parse` accepts.
#[derive(Clone)]
struct Completed<T> {
    parse: fn(&str) -> Result<T, String>,
    known: &'static LazyLock<Vec<String>>,
}

impl<T: Clone + Send + Sync + 'static> TypedValueParser for Completed<T> {
    type Value = T;

    fn parse_ref(
        &self,
        command: &clap::Command,
        argument: Option<&clap::Arg>,
        value: &OsStr,
    ) -> Result<T, clap::Error> {
        self.parse.parse_ref(command, argument, value)
    }

    fn possible_values(&self) -> Option<Box<dyn Iterator<Item = PossibleValue> + '_>> {
        Some(Box::new(self.known.iter().map(|known| PossibleValue::new(known.as_str()))))
    }
}

/// The releases that can be simulated.
static RELEASES: LazyLock<Vec<String>> =
    LazyLock::new(|| can_run().map(|release| release.to_string()).collect());

/// All `NAME=VALUE` arguments that `--rule` accepts. NAME is a rule, and VALUE is one of its values. A rule that has
/// two names is listed under both.
static RULES: LazyLock<Vec<String>> = LazyLock::new(|| {
    let mut overrides = Vec::new();
    for rule in Rules::list() {
        for name in std::iter::once(rule.name).chain(plain_name(rule.name)) {
            overrides.extend(rule.values.iter().map(|value| format!("{name}={}", value.name)));
        }
    }
    overrides
});

pub fn settings(text: &str) -> Result<(String, Vec<String>), String> {
    const EXPECTED: &str = "expected SETTING=V1,V2,..., as in min.insync.replicas=1,2";
    let (name, values) = text.split_once('=').ok_or(EXPECTED)?;
    let (_, values) = given::of(name.trim(), values);
    let values: Vec<String> = values.split(',').map(|value| value.trim().to_owned()).collect();
    if name.trim().is_empty() || values.iter().any(String::is_empty) {
        return Err(EXPECTED.to_owned());
    }
    Ok((name.trim().to_owned(), values))
}

pub fn seed(text: &str) -> Result<u64, String> {
    line_reading::read_seed(text).map_err(|problem| problem.help.join(", "))
}

pub fn time(text: &str) -> Result<Duration, String> {
    Span::parse(text).map(|span| Duration::from_micros(span.0.0))
}

/// Parses the position, from 1, of a cluster in a recording of `trial serve`. Each reset starts a new cluster.
pub fn cluster(text: &str) -> Result<u64, String> {
    whole(text, 1..=u32::MAX.into())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::args::Arguments;
    use clap::CommandFactory;

    #[test]
    fn the_command_line_is_sound() {
        Arguments::command().debug_assert();
        assert_eq!(seeds("3..5"), Ok(3..5));
        for bad in ["", "3", "5..5", "5..3", "a..b", "0..999999999999"] {
            assert!(seeds(bad).is_err(), "{bad}");
        }
        assert!(RULES.contains(&"truncation=to-epoch-end".to_owned()));
        assert!(["2.8.1", "4.4.0"].iter().all(|known| RELEASES.contains(&(*known).to_owned())));
        assert!(seed("-1").is_err() && seed("7") == Ok(7));
        assert!(setting("min.insync.replicas").is_err() && setting("=1").is_err());
        assert_eq!(setting("a.b=c=d"), Ok(("a.b".to_owned(), "c=d".to_owned())));
        assert_eq!(settings("a=1, 2"), Ok(("a".to_owned(), vec!["1".to_owned(), "2".to_owned()])));
        assert!(["a", "a=", "=1", "a=1,", "a=1,,2"].iter().all(|bad| settings(bad).is_err()));
        assert_eq!(rule("truncation=on-fetch"), Ok(("truncation".to_owned(), "on-fetch".to_owned())));
        assert!(rule("truncation").is_err());
    }
}
