//! How much a scenario may ask for: every limit there is, each with its reason. Past one a run is refused before it begins, with
//! the place, the number and the limit.

use crate::scenario::run::Budget;
use crate::scenario::words::Span;
use kafka::time::Micros;

/// A limit, as the documentation lists it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Limit {
    /// What is limited.
    pub what: &'static str,
    /// How much of it there may be.
    pub most: String,
    /// Why no more.
    pub why: &'static str,
}

macro_rules! limits {
    ($($name:ident: $type:ty = $value:expr, $what:literal, $why:literal;)*) => {
        $(#[doc = concat!("The most there may be: ", $what, ".")] pub const $name: $type = $value;)*

        fn listed() -> Vec<Limit> {
            vec![$(Limit { what: $what, most: $name.shown(), why: $why }),*]
        }
    };
}

limits! {
    FILE_BYTES: u64 = 1_000_000, "bytes of a scenario file",
        "a longer file is data, not a story";
    BROKERS: u64 = 300, "brokers",
        "larger clusters of Kafka are rare";
    CONTROLLERS: u64 = 9, "controllers of a quorum",
        "Kafka recommends three or five";
    BROKER_ID: i32 = 1_000, "id of a broker",
        "Kafka's own default (`reserved.broker.max.id`)";
    PARTITIONS: i32 = 20_000, "partitions of all topics together, including `__consumer_offsets`",
        "each is some state on every broker";
    REPLICAS: u64 = 60_000, "replicas of all partitions together",
        "each is a log with files of its own";
    CLIENTS: usize = 2_000, "producers and consumers together",
        "each has connections, metadata and timers of its own";
    CLIENT_NUMBER: u32 = 9_999, "number in the name of a client",
        "names stay short enough for the columns of a story";
    THREADS: u32 = 1_000, "threads of an application",
        "no pool is larger";
    STEP_RECORDS: u64 = 1_000_000, "records that one step sends",
        "each is kept for the audit at the end";
    STEP_BYTES: u64 = 100_000_000, "bytes that one step sends",
        "logs are real bytes, in memory";
    RECORDS: u64 = 5_000_000, "records that all steps send together",
        "as for one step";
    BYTES: u64 = 500_000_000, "bytes that all steps send together",
        "as for one step";
    SEND_RECORDS: u64 = 10_000, "records in one send of a `workload`",
        "they share a batch";
    VALUE_BYTES: u64 = 1_000_000, "bytes of a value",
        "Kafka's own default for a request (`max.request.size`) is little more";
    FACTOR: u64 = 1_000_000, "factor by which a processor or a disk is slow",
        "slower ones stand still";
    LONGEST_SPAN: Micros = Micros(24 * 3600 * 1_000_000), "a span of time",
        "more is most likely a wrong unit";
}

/// How a limit is written.
trait Shown {
    fn shown(&self) -> String;
}

macro_rules! numbers {
    ($($type:ty),*) => {$(
        impl Shown for $type {
            fn shown(&self) -> String {
                let digits = self.to_string();
                let groups = digits.as_bytes().rchunks(3).rev();
                groups.map(String::from_utf8_lossy).collect::<Vec<_>>().join(",")
            }
        }
    )*};
}

numbers!(u64, u32, usize, i32);

impl Shown for Micros {
    fn shown(&self) -> String {
        Span(*self).to_string()
    }
}

/// Every limit, those included that end a run which has begun.
pub fn all() -> Vec<Limit> {
    let Budget { events, time, bytes } = Budget::default();
    let (in_all, why) =
        ("virtual time of a run, including the start of its cluster", "a day, and the start before it");
    let ending = [
        Limit {
            what: "events of a run",
            most: events.shown(),
            why: "a run that never comes to rest must end",
        },
        Limit { what: in_all, most: time.shown(), why },
        Limit {
            what: "bytes that a run keeps, by its own count, which is the same on every machine",
            most: bytes.shown(),
            why: "the run ends in order before a machine of 8 GB is full",
        },
    ];
    listed().into_iter().chain(ending).collect()
}

/// All of them as a table in Markdown.
pub fn table() -> String {
    let rows = all().into_iter().map(|Limit { what, most, why }| format!("| {what} | {most} | {why} |\n"));
    format!("| what | at most | why |\n|---|---:|---|\n{}", rows.collect::<String>())
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_table_has_every_limit_in_figures_that_can_be_read() {
        let table = super::table();
        assert_eq!(table.lines().count(), 2 + super::all().len());
        for row in [
            "| bytes of a scenario file | 1,000,000 | a longer file is data, not a story |",
            "| brokers | 300 | larger clusters of Kafka are rare |",
            "| a span of time | 24h | more is most likely a wrong unit |",
        ] {
            assert!(table.contains(row), "{table}");
        }
    }
}
