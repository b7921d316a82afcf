//! The CPU time that clients and brokers need in a performance test. `docs/internals/calibration.md` says which values
//! were calibrated on a real broker and which are estimates.

use kafka::log::compression::CompressionType;
use simulator::engine::load::{Cost, Costs};

/// The speed of a CPU, in thousandths of the speed of the CPU on which the costs were measured.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct CpuSpeed(pub u64);

impl CpuSpeed {
    /// The speed of the CPU on which the costs were measured.
    pub const REFERENCE: CpuSpeed = CpuSpeed(1000);

    /// Returns the time that this CPU needs for work that takes `time` on the reference CPU.
    fn time(self, time: u64) -> u64 {
        time * 1000 / self.0
    }

    fn cost(self, cost: Cost) -> Cost {
        Cost {
            request: self.time(cost.request),
            partition: self.time(cost.partition),
            kilobyte: self.time(cost.kilobyte),
            record: self.time(cost.record),
        }
    }
}

/// The nanoseconds in which the application thread generates and appends a record, apart from its bytes. An estimate.
const APPEND_RECORD: u64 = 300;
/// The nanoseconds in which the application thread generates and appends 1,000 bytes. Calibrated.
const APPEND_KILOBYTE: u64 = 4_500;
/// The sender thread writes a Produce request, reads its response and runs the callbacks. `request` is calibrated.
const PRODUCE: Cost = Cost { request: 68_000, partition: 3_000, kilobyte: 400, record: 100 };
/// The consumer writes a Fetch request, reads its response and decodes the records. `request` is that of `PRODUCE`.
const FETCH: Cost = Cost { request: PRODUCE.request, partition: 3_000, kilobyte: 500, record: 150 };

/// Returns the nanoseconds needed to compress and to decompress 1,000 uncompressed bytes. These are estimates.
fn codec(compression: CompressionType) -> (u64, u64) {
    match compression {
        CompressionType::None => (0, 0),
        CompressionType::Gzip => (35_000, 7_000),
        CompressionType::Snappy => (2_000, 1_300),
        CompressionType::Lz4 => (2_000, 1_300),
        CompressionType::Zstd => (5_000, 2_500),
    }
}

/// Returns the nanoseconds needed to compress one record.
pub(super) fn compression_cost(record_size: u64, compression: CompressionType, speed: CpuSpeed) -> u64 {
    speed.time(codec(compression).0 * record_size / 1000)
}

/// The CPU time that a client needs, in nanoseconds.
#[derive(Copy, Clone, Debug)]
pub(super) struct ClientCosts {
    /// The application thread generates one record, compresses it and appends it to a batch.
    pub record: u64,
    /// The sender thread writes a Produce request and reads its response.
    pub produce: Cost,
    /// The consumer writes a Fetch request, reads its response, and decompresses and decodes the records.
    pub fetch: Cost,
}

impl ClientCosts {
    pub fn new(record_size: u64, compression: CompressionType, speed: CpuSpeed) -> ClientCosts {
        let (compress, decompress) = codec(compression);
        ClientCosts {
            record: speed.time(APPEND_RECORD + (APPEND_KILOBYTE + compress) * record_size / 1000).max(1),
            produce: speed.cost(PRODUCE),
            fetch: speed.cost(Cost { record: FETCH.record + decompress * record_size / 1000, ..FETCH }),
        }
    }
}

/// Returns a broker's costs: those of scenarios, plus compression. The leader decompresses each batch to validate it.
/// With a `recompression`, the leader also compresses the batch again.
pub(super) fn broker_costs(
    record_size: u64,
    of_producer: CompressionType,
    recompression: Option<CompressionType>,
    speed: CpuSpeed,
) -> Costs {
    let recompress = recompression.map_or(0, |own| codec(own).0);
    let default = Costs::default();
    let mut produce_handler = speed.cost(default.produce_handler);
    produce_handler.record += speed.time((codec(of_producer).1 + recompress) * record_size / 1000);
    Costs {
        produce_network: speed.cost(default.produce_network),
        produce_handler,
        fetch_network: speed.cost(default.fetch_network),
        fetch_handler: speed.cost(default.fetch_handler),
        other_network: speed.cost(default.other_network),
        other_handler: speed.cost(default.other_handler),
        replica_fetcher: speed.cost(default.replica_fetcher),
        connection: speed.time(default.connection),
        partition_change: speed.time(default.partition_change),
        segment: speed.time(default.segment),
        recovery_kilobyte: speed.time(default.recovery_kilobyte),
        copy_kilobyte: speed.time(default.copy_kilobyte),
        encryption_kilobyte: speed.time(default.encryption_kilobyte),
        conversion_kilobyte: speed.time(default.conversion_kilobyte),
    }
}
