//! The size limits of a scenario, each with its reason. A scenario that exceeds a limit is rejected before it runs. The
//! error gives the location, the value and the limit.

use kafka::time::Micros;

macro_rules! limits {
    ($($name:ident: $type:ty = $value:expr, $what:literal, $why:literal;)*) => {
        $(#[doc = concat!("A limit for scenarios: the maximum ", $what, ".")] pub const $name: $type = $value;)*

        /// Returns all limits as a Markdown table, with the maximum value and the reason for each.
        pub fn table() -> String {
            let mut table = "| limited quantity | maximum | reason for the limit |\n|---|---:|---|\n".to_owned();
            $(table += &format!("| {} | {} | {} |\n", $what, $name.shown(), $why);)*
            table
        }
    };
}

limits! {
    FILE_BYTES: u64 = 1_000_000, "size of a scenario file, in bytes",
        "hand-written scenario files are far smaller than this limit";
    SERVED_FILE_BYTES: u64 = 32_000_000,
        "size of a scenario file with `call` steps, or for `trial test` or `trial serve`, in bytes",
        "a saved failure has the calls or the samples, and all faults of its run";
    CALLS: usize = 200_000, "number of calls that the code of one Rust test makes",
        "the file of a failed test has each call as a step";
    BROKERS: u64 = 300, "number of brokers",
        "real Kafka clusters rarely have more brokers than this limit";
    CONTROLLERS: u64 = 9, "number of controllers in the KRaft quorum",
        "Kafka recommends three or five controllers";
    BROKER_ID: i32 = 1_000, "value of a broker id",
        "Kafka's `reserved.broker.max.id` is 1000 by default";
    PARTITIONS: i32 = 20_000, "number of partitions in all topics, including `__consumer_offsets`",
        "every broker keeps state for each partition";
    REPLICAS: u64 = 60_000, "number of partition replicas in the whole cluster",
        "each replica is a log with its own files";
    CLIENTS: usize = 2_000, "total number of producers and consumers",
        "each client has its own connections, metadata and timers";
    CLIENT_NUMBER: u32 = 9_999, "number in a client's name, such as the 1 in `producer-1`",
        "client names must fit the columns of the printed output";
    THREADS: u32 = 1_000, "number of threads in a client application",
        "real client applications use fewer threads than this limit";
    BROKER_THREADS: u32 = 1_024, "number of threads in one thread pool of a broker",
        "real brokers use far fewer threads than this limit";
    STEP_RECORDS: u64 = 1_000_000, "number of records that one scenario step produces",
        "the simulator keeps every record in memory, to check at the end of the run what happened to it";
    STEP_BYTES: u64 = 100_000_000, "number of bytes that one scenario step produces",
        "the simulator keeps every byte of the partition logs in memory";
    RECORDS: u64 = 5_000_000, "number of records that a whole scenario produces",
        "the simulator keeps every record in memory, to check at the end of the run what happened to it";
    BYTES: u64 = 500_000_000, "number of bytes that a whole scenario produces",
        "the simulator keeps every byte of the partition logs in memory";
    SEND_RECORDS: u64 = 10_000, "number of records in one batch of a scenario's `workload`",
        "a `workload` puts all the records of one send into a single record batch";
    VALUE_BYTES: u32 = 1_000_000, "size of a record value, in bytes",
        "Kafka's default `max.request.size` is 1 MiB";
    KEYS: u32 = 1_000_000, "number of different keys in a `records` step",
        "a scenario step produces at most a million records, so it cannot use more keys";
    FACTOR: u32 = 1_000_000, "slowdown factor of a simulated processor or disk",
        "a larger slowdown factor would in effect stop the processor or disk";
    LONGEST_SPAN: Micros = Micros(30 * 24 * 3600 * 1_000_000), "length of a duration in a scenario",
        "a duration above this limit was probably written with the wrong unit";
    LONGEST_JUMP: Micros = Micros(3650 * 24 * 3600 * 1_000_000), "size of a clock jump or of a timestamp shift",
        "a clock jump takes no simulated time, so it may be larger than the maximum length of a run";
    RUN_EVENTS: u64 = 200_000_000, "number of simulator events in one run",
        "a simulation could otherwise process events forever";
    RUN_TIME: Micros = Micros((30 * 24 + 1) * 3600 * 1_000_000), "simulated time of one run, including cluster startup",
        "the limit allows 30 days for the scenario, plus the time to start the cluster";
    RUN_BYTES: u64 = if cfg!(target_family = "wasm") { 1 << 30 } else { 5 << 30 },
        "memory use of one run, in bytes (Trial counts the bytes itself, so the count is the same on every machine)",
        "Trial stops the run cleanly before a machine with 8 GB runs out of memory";
}

/// Formats the maximum value of a scenario size limit, for the table of limits in the documentation.
pub(crate) trait Shown {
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
