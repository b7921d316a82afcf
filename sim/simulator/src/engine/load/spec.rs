//! The hardware limits of a broker's machine, and the CPU time that each kind of work needs.

use kafka::time::Micros;

/// The capacities of a broker's machine.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct MachineSpec {
    /// The number of CPU cores.
    pub cores: u32,
    /// The bandwidth of the network interface in each direction, in bytes per second.
    pub network: u64,
    /// The bandwidth of the disk in bytes per second. Reads and writes share it.
    pub disk: u64,
    /// The time that the disk needs to start a read of data that is not in the page cache.
    pub seek: Micros,
    /// The size of the page cache in bytes.
    pub page_cache: u64,
    /// The number of bytes that the broker's producer state may use, or `None` if there is no limit.
    pub heap: Option<u64>,
    /// Whether the broker's connections use TLS.
    pub has_tls: bool,
    /// The CPU time that each kind of work needs.
    pub costs: Costs,
}

impl Default for MachineSpec {
    fn default() -> MachineSpec {
        MachineSpec {
            cores: 8,
            network: 1_250_000_000,
            disk: 250_000_000,
            seek: Micros(200),
            page_cache: 8_000_000_000,
            heap: None,
            has_tls: false,
            costs: Costs::default(),
        }
    }
}

/// The size of a request or a response, as far as its CPU cost depends on it.
#[derive(Copy, Clone, PartialEq, Eq, Default, Debug)]
pub struct Size {
    /// The number of partitions in the message.
    pub partitions: u64,
    /// The size of the message in bytes.
    pub bytes: u64,
    /// The number of records in the message.
    pub records: u64,
}

/// The CPU time that one thread needs for one kind of request, in nanoseconds.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Cost {
    /// The CPU time for each request.
    pub request: u64,
    /// The CPU time for each partition after the first.
    pub partition: u64,
    /// The CPU time for each 1,000 bytes.
    pub kilobyte: u64,
    /// The CPU time for each record.
    pub record: u64,
}

/// Returns the CPU time for `bytes` bytes, if 1,000 bytes take the time `kilobyte`.
pub(super) fn for_kilobytes(kilobyte: u64, bytes: u64) -> u64 {
    kilobyte * bytes / 1000
}

impl Cost {
    const fn new(request: u64, partition: u64, kilobyte: u64, record: u64) -> Cost {
        Cost { request, partition, kilobyte, record }
    }

    /// Returns the part of the CPU time that depends on the size of a message, in nanoseconds.
    pub fn of(self, size: Size) -> u64 {
        self.partition * size.partitions.saturating_sub(1)
            + for_kilobytes(self.kilobyte, size.bytes)
            + self.record * size.records
    }
}

/// The CPU time that a broker needs for each kind of work, in nanoseconds. `docs/internals/calibration.md` says which
/// defaults were measured on a real broker and which are estimates.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Costs {
    /// The CPU time for a network thread to read a Produce request and write its response.
    pub produce_network: Cost,
    /// The CPU time for a request handler thread to validate and append the records of a Produce request.
    pub produce_handler: Cost,
    /// The CPU time for a network thread to read a Fetch request and write its response.
    pub fetch_network: Cost,
    /// The CPU time for a request handler thread to find the records for a Fetch request.
    pub fetch_handler: Cost,
    /// The CPU time for a network thread to read a request other than Produce or Fetch and write its response.
    pub other_network: Cost,
    /// The CPU time for a request handler thread to handle a request other than Produce or Fetch.
    pub other_handler: Cost,
    /// The CPU time for a replica fetcher thread to read a Fetch response and append its records.
    pub replica_fetcher: Cost,
    /// The CPU time for a network thread to set up a new connection. A TLS handshake makes this much larger.
    pub connection: u64,
    /// The CPU time to apply a new leader, ISR or replica assignment to one partition.
    pub partition_change: u64,
    /// The CPU time to load one log segment at start-up, or to close one log at shutdown.
    pub segment: u64,
    /// The CPU time to recover 1,000 bytes of a log after an unclean shutdown.
    pub recovery_kilobyte: u64,
    /// The CPU time to copy 1,000 bytes between the kernel and the process, for a fetch without zero copy.
    pub copy_kilobyte: u64,
    /// The CPU time to encrypt or decrypt 1,000 bytes for TLS.
    pub encryption_kilobyte: u64,
    /// The CPU time to convert 1,000 bytes to an older message format.
    pub conversion_kilobyte: u64,
}

impl Default for Costs {
    fn default() -> Costs {
        Costs {
            produce_network: Cost::new(55_000, 500, 600, 0),
            produce_handler: Cost::new(50_000, 8_000, 1_300, 200),
            fetch_network: Cost::new(100_000, 25_000, 500, 0),
            fetch_handler: Cost::new(50_000, 30_000, 100, 0),
            other_network: Cost::new(55_000, 0, 600, 0),
            other_handler: Cost::new(50_000, 0, 1_300, 0),
            replica_fetcher: Cost::new(105_000, 8_000, 1_300, 0),
            connection: 100_000,
            partition_change: 250_000,
            segment: 2_000_000,
            recovery_kilobyte: 2_000,
            copy_kilobyte: 150,
            encryption_kilobyte: 700,
            conversion_kilobyte: 2_000,
        }
    }
}
