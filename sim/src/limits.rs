//! The size limits of a scenario, each with its reason. A scenario that exceeds a limit is rejected before it runs,
//! with an error that gives the location, the value and the limit.

use crate::scenario::run::Budget;
use crate::scenario::words::Span;
use kafka::time::Micros;

/// A size limit for scenarios, as the documentation lists it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Limit {
    /// The quantity that is limited.
    pub what: &'static str,
    /// The maximum value, formatted for display.
    pub most: String,
    /// The reason for the limit.
    pub why: &'static str,
}

macro_rules! limits {
    ($($name:ident: $type:ty = $value:expr, $what:literal, $why:literal;)*) => {
        $(#[doc = concat!("The upper limit for: ", $what, ".")] pub const $name: $type = $value;)*

        fn listed() -> Vec<Limit> {
            vec![$(Limit { what: $what, most: $name.shown(), why: $why }),*]
        }
    };
}

limits! {
    FILE_BYTES: u64 = 1_000_000, "bytes of a scenario file",
        "hand-written scenarios are far smaller";
    BROKERS: u64 = 300, "brokers",
        "larger Kafka clusters are rare";
    CONTROLLERS: u64 = 9, "controllers of a quorum",
        "Kafka recommends three or five";
    BROKER_ID: i32 = 1_000, "id of a broker",
        "Kafka's default for `reserved.broker.max.id`";
    PARTITIONS: i32 = 20_000, "partitions of all topics together, including `__consumer_offsets`",
        "every broker keeps state for each partition";
    REPLICAS: u64 = 60_000, "replicas of all partitions together",
        "each replica is a log with its own files";
    CLIENTS: usize = 2_000, "producers and consumers together",
        "each client has its own connections, metadata and timers";
    CLIENT_NUMBER: u32 = 9_999, "number in the name of a client",
        "client names must fit the columns of the printed output";
    THREADS: u32 = 1_000, "threads of an application",
        "real thread pools are smaller";
    STEP_RECORDS: u64 = 1_000_000, "records that one step sends",
        "each record is kept in memory to check its final state";
    STEP_BYTES: u64 = 100_000_000, "bytes that one step sends",
        "logs are stored in memory, byte for byte";
    RECORDS: u64 = 5_000_000, "records that all steps send together",
        "each record is kept in memory to check its final state";
    BYTES: u64 = 500_000_000, "bytes that all steps send together",
        "logs are stored in memory, byte for byte";
    SEND_RECORDS: u64 = 10_000, "records in one batch of a `workload`",
        "a `workload` puts these records into a single batch";
    VALUE_BYTES: u64 = 1_000_000, "bytes of a record value",
        "Kafka's default `max.request.size` is only slightly larger";
    FACTOR: u64 = 1_000_000, "factor by which a processor or a disk is slowed down",
        "a slower processor or disk is effectively stopped";
    LONGEST_SPAN: Micros = Micros(24 * 3600 * 1_000_000), "a duration",
        "a longer duration probably has the wrong unit";
}

/// Formats the value of a limit for the documentation.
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

/// Returns all limits, including those that end a run while it is in progress.
pub fn all() -> Vec<Limit> {
    let Budget { events, time, bytes } = Budget::default();
    let (in_all, why) = (
        "virtual time of a run, including the start of its cluster",
        "one day, plus the time to start the cluster",
    );
    let ending = [
        Limit {
            what: "simulator events of a run",
            most: events.shown(),
            why: "a run that never becomes idle must still end",
        },
        Limit { what: in_all, most: time.shown(), why },
        Limit {
            what: "bytes of memory that a run uses, by Trial's own count, which is the same on every machine",
            most: bytes.shown(),
            why: "the run ends cleanly before it fills a machine with 8 GB",
        },
    ];
    listed().into_iter().chain(ending).collect()
}

/// Returns all limits as a Markdown table.
pub fn table() -> String {
    let rows = all().into_iter().map(|Limit { what, most, why }| format!("| {what} | {most} | {why} |\n"));
    format!("| what | at most | why |\n|---|---:|---|\n{}", rows.collect::<String>())
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_table_lists_every_limit_with_readable_numbers() {
        let table = super::table();
        assert_eq!(table.lines().count(), 2 + super::all().len());
        for row in [
            "| bytes of a scenario file | 1,000,000 | hand-written scenarios are far smaller |",
            "| brokers | 300 | larger Kafka clusters are rare |",
            "| a duration | 24h | a longer duration probably has the wrong unit |",
        ] {
            assert!(table.contains(row), "{table}");
        }
    }
}
