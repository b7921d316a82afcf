//! The capacity of brokers: the argument of the step `machines`, and an entry of the cluster's field `machines`.

use super::words::{Bandwidth, ByteSize, CpuTime, Many, Role, Span};
use crate::engine::load::{Cost, Costs, MachineSpec};
use crate::language::syntax::strict::{is_default, objects};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::ops::RangeInclusive;

const PER_OPERATION: RangeInclusive<CpuTime> = CpuTime(1)..=CpuTime(10_000_000_000);
const PER_PARTITION: RangeInclusive<CpuTime> = CpuTime(0)..=CpuTime(10_000_000_000);
const PER_UNIT_OF_DATA: RangeInclusive<CpuTime> = CpuTime(0)..=CpuTime(10_000_000);

/// The hardware of brokers. A key that is omitted keeps its value from an earlier `machines` step, or has its default.
#[derive(Clone, PartialEq, Debug, Default, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct Machines {
    /// The brokers that get this hardware. Default: all brokers.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub of: Option<Many<Role>>,
    /// The number of CPU cores.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 1_024))]
    pub cores: Option<u32>,
    /// The bandwidth of the network interface in each direction, such as `125MB/s`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub network: Option<Bandwidth>,
    /// The bandwidth of the disk, which reads and writes share, such as `50MB/s`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub disk: Option<Bandwidth>,
    /// The time that the disk needs to start a read of data that is not in the page cache.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub seek: Option<Span>,
    /// The size of the page cache, such as `64MB`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub page_cache: Option<ByteSize>,
    /// The part of the JVM heap that is available for producer state, such as `1GB`. A broker that needs more dies with
    /// `OutOfMemoryError`. Default: no limit.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub heap: Option<ByteSize>,
    /// Whether the broker's connections use TLS, which costs CPU time and turns zero copy off. Default: false.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tls: Option<bool>,
    /// The CPU time that each kind of work needs.
    #[serde(default, skip_serializing_if = "is_default")]
    pub costs: Box<CpuCosts>,
}

/// The CPU time that one thread needs for one kind of request: the sum of the times per request, partition, 1,000 bytes
/// and record.
#[derive(Copy, Clone, PartialEq, Debug, Default, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct RequestCost {
    /// The CPU time for each request.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub request: Option<CpuTime>,
    /// The CPU time for each partition after the first.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub partition: Option<CpuTime>,
    /// The CPU time for each 1,000 bytes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub kilobyte: Option<CpuTime>,
    /// The CPU time for each record.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub record: Option<CpuTime>,
}

/// One CPU cost that a `machines` step may set: its key, the value in the step, and the valid values.
pub(crate) type CostKey = (&'static str, Option<CpuTime>, RangeInclusive<CpuTime>);

impl RequestCost {
    pub(crate) fn keys(self) -> [CostKey; 4] {
        [
            ("request", self.request, PER_OPERATION),
            ("partition", self.partition, PER_PARTITION),
            ("kilobyte", self.kilobyte, PER_UNIT_OF_DATA),
            ("record", self.record, PER_UNIT_OF_DATA),
        ]
    }

    pub(crate) fn over(self, old: Cost) -> Cost {
        Cost {
            request: nanoseconds(self.request, old.request),
            partition: nanoseconds(self.partition, old.partition),
            kilobyte: nanoseconds(self.kilobyte, old.kilobyte),
            record: nanoseconds(self.record, old.record),
        }
    }
}

fn nanoseconds(given: Option<CpuTime>, old: u64) -> u64 {
    given.map_or(old, |time| time.0)
}

/// Declares [`CpuCosts`] with one key for each field of [`Costs`]. The keys before `..` are costs of requests. Each key
/// after it is a single CPU time, with its valid values.
macro_rules! cpu_costs {
    ($($(#[$about:meta])* $request:ident,)* .. $($(#[$single_about:meta])* $single:ident in $valid:ident,)*) => {
        /// The CPU time that a broker needs for each kind of work.
        #[derive(Clone, PartialEq, Debug, Default, Deserialize, Serialize, JsonSchema)]
        #[serde(deny_unknown_fields, remote = "Self")]
        pub struct CpuCosts {
            $($(#[$about])* #[serde(default, skip_serializing_if = "is_default")] pub $request: RequestCost,)*
            $($(#[$single_about])* #[serde(skip_serializing_if = "Option::is_none")] pub $single: Option<CpuTime>,)*
        }

        impl CpuCosts {
            /// Returns every cost that a step may set, with the kind of request if it is part of a request's cost.
            pub(crate) fn keys(&self) -> Vec<(Option<&'static str>, CostKey)> {
                let mut keys = Vec::new();
                $(keys.extend(self.$request.keys().map(|key| (Some(stringify!($request)), key)));)*
                keys.extend([$((None, (stringify!($single), self.$single, $valid))),*]);
                keys
            }

            fn over(&self, old: Costs) -> Costs {
                Costs {
                    $($request: self.$request.over(old.$request),)*
                    $($single: nanoseconds(self.$single, old.$single),)*
                }
            }
        }
    };
}

cpu_costs! {
    /// The CPU time for a network thread to read a Produce request and write its response.
    produce_network,
    /// The CPU time for a request handler thread to validate and append the records of a Produce request.
    produce_handler,
    /// The CPU time for a network thread to read a Fetch request and write its response.
    fetch_network,
    /// The CPU time for a request handler thread to find the records for a Fetch request.
    fetch_handler,
    /// The CPU time for a network thread to read a request other than Produce or Fetch and write its response.
    other_network,
    /// The CPU time for a request handler thread to handle a request other than Produce or Fetch.
    other_handler,
    /// The CPU time for a replica fetcher thread to read a Fetch response and append its records.
    replica_fetcher,
    ..
    /// The CPU time for a network thread to set up a new connection. A TLS handshake makes this time much longer.
    connection in PER_OPERATION,
    /// The CPU time to apply a new leader, ISR or replica assignment to one partition.
    partition_change in PER_OPERATION,
    /// The CPU time to load one log segment at start-up, or to close one log at shutdown.
    segment in PER_OPERATION,
    /// The CPU time to recover 1,000 bytes of a log after an unclean shutdown.
    recovery_kilobyte in PER_UNIT_OF_DATA,
    /// The CPU time to copy 1,000 bytes between the kernel and the process, for a fetch without zero copy.
    copy_kilobyte in PER_UNIT_OF_DATA,
    /// The CPU time to encrypt or decrypt 1,000 bytes, with `tls`.
    encryption_kilobyte in PER_UNIT_OF_DATA,
    /// The CPU time to convert 1,000 bytes to the message format of a consumer before 0.11.
    conversion_kilobyte in PER_UNIT_OF_DATA,
}

objects!(Machines, RequestCost, CpuCosts);

impl Machines {
    /// Returns the hardware `old` with this step's values applied. Without `old`, omitted keys have their defaults.
    pub fn over(&self, old: Option<&MachineSpec>) -> MachineSpec {
        let old = old.cloned().unwrap_or_default();
        MachineSpec {
            cores: self.cores.unwrap_or(old.cores),
            network: self.network.map_or(old.network, |rate| rate.0),
            disk: self.disk.map_or(old.disk, |rate| rate.0),
            seek: self.seek.map_or(old.seek, |span| span.0),
            page_cache: self.page_cache.map_or(old.page_cache, |size| size.0),
            heap: self.heap.map(|size| size.0).or(old.heap),
            has_tls: self.tls.unwrap_or(old.has_tls),
            costs: self.costs.over(old.costs),
        }
    }
}
