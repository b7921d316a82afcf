//! The way of a record's bytes through a broker's machine, and the CPU time of the copies that zero copy avoids.
//!
//! ```text
//!  Produce:  socket -> process -> page cache -> block layer -> device
//!  Fetch:    (device ->) page cache -> socket                            with zero copy (`sendfile`)
//!            (device ->) page cache -> process -> socket                 with TLS, or in an older message format
//! ```
//!
//! The costs of requests include the copies of a Produce request, and the TCP processing of a response.
//!
//! Left out: a handler thread, and not the network thread, converts the first batch of each partition, and before 2.0
//! all batches (KIP-283); a follower's decryption of what it fetches; the TLS handshake, whose cost a scenario can add
//! to `connection`.

use super::BrokerMachine;
use super::call::Call;
use super::resource::to_micros;
use super::spec::{MachineSpec, for_kilobytes};
use kafka::ids::ConnectionId;
use kafka::messages::ApiKey;
use kafka::note::BrokerNote;

/// One step of the way of some bytes: its start, its end, and what moves the bytes.
pub(super) type Hop = (&'static str, &'static str, &'static str);

const RECEIVE: Hop = ("socket", "process", "a network thread COPIES");
const DECRYPT: Hop = ("process", "process", "a network thread DECRYPTS");
pub(super) const APPEND: Hop = ("process", "page cache", "a handler thread validates and COPIES");
pub(super) const SUBMIT: Hop =
    ("page cache", "block layer", "the kernel queues the dirty pages, without a copy");
pub(super) const WRITE: Hop = ("block layer", "device", "the device writes by DMA");
pub(super) const READ: Hop = ("device", "page cache", "the block layer reads by DMA");
const LOAD: Hop = ("page cache", "process", "the broker COPIES");
const CONVERT: Hop = ("process", "process", "the broker CONVERTS the format");
const ENCRYPT: Hop = ("process", "process", "a network thread ENCRYPTS");
const UNLOAD: Hop = ("process", "socket", "a network thread COPIES");
const SENDFILE: Hop = ("page cache", "socket", "sendfile passes the pages, with ZERO COPY");
const TRANSMIT: Hop = ("socket", "network", "TCP sends");

/// Returns the steps of a response's bytes before they are in the socket, each with its CPU time per kilobyte.
fn hops_of_response(spec: &MachineSpec, call: &Call) -> impl Iterator<Item = (Hop, u64)> + use<> {
    let costs = &spec.costs;
    let has_records = call.response_size.records > 0;
    let is_copied = has_records && (spec.has_tls || call.is_converted);
    let hops = [
        (has_records && !is_copied, SENDFILE, 0),
        (is_copied, LOAD, costs.copy_kilobyte),
        (call.is_converted, CONVERT, costs.conversion_kilobyte),
        (spec.has_tls, ENCRYPT, costs.encryption_kilobyte),
        (is_copied, UNLOAD, costs.copy_kilobyte),
    ];
    hops.into_iter().filter(|(happens, ..)| *happens).map(|(_, hop, kilobyte)| (hop, kilobyte))
}

/// Returns the nanoseconds that a network thread needs to decrypt a request.
pub(super) fn decryption_time(spec: &MachineSpec, call: &Call) -> u64 {
    if spec.has_tls { for_kilobytes(spec.costs.encryption_kilobyte, call.size.bytes) } else { 0 }
}

/// Returns the nanoseconds that a network thread needs to copy, convert and encrypt a response.
pub(super) fn copying_time(spec: &MachineSpec, call: &Call) -> u64 {
    hops_of_response(spec, call).map(|(_, kilobyte)| for_kilobytes(kilobyte, call.response_size.bytes)).sum()
}

impl BrokerMachine {
    /// Reports one step of the way of some bytes, if such details are reported. The step takes `nanos` nanoseconds.
    pub(super) fn report_hop(&mut self, (from, to, how): Hop, bytes: u64, nanos: u64) {
        if self.reports.details.bytes && bytes > 0 {
            self.report(BrokerNote::BytesMoved { bytes, from, to, how, took: to_micros(nanos) });
        }
    }

    /// Reports a step that needs `kilobyte` nanoseconds of CPU time for each 1,000 bytes.
    pub(super) fn report_cpu_hop(&mut self, hop: Hop, bytes: u64, kilobyte: u64) {
        self.report_hop(hop, bytes, for_kilobytes(kilobyte, bytes).saturating_mul(self.cpu_slowdown));
    }

    /// Returns a connection's request, if it has the given API and the way of bytes is reported.
    fn followed_call(&self, id: ConnectionId, api: ApiKey) -> Option<&Call> {
        let peer = self.reports.details.bytes.then(|| self.peers.get(&id))??;
        peer.call.as_ref().filter(|call| call.api == Some(api))
    }

    /// Reports how a network thread has read a Produce request.
    pub(super) fn report_received_bytes(&mut self, id: ConnectionId) {
        let Some(bytes) = self.followed_call(id, ApiKey::Produce).map(|call| call.size.bytes) else { return };
        self.report_cpu_hop(RECEIVE, bytes, self.spec.costs.produce_network.kilobyte);
        if self.spec.has_tls {
            self.report_cpu_hop(DECRYPT, bytes, self.spec.costs.encryption_kilobyte);
        }
    }

    /// Reports how a network thread has written the records of a Fetch response.
    pub(super) fn report_sent_bytes(&mut self, id: ConnectionId) {
        let call = self.followed_call(id, ApiKey::Fetch).filter(|call| call.response_size.records > 0);
        let Some(call) = call else { return };
        let (bytes, transmit) =
            (call.response_size.bytes, (TRANSMIT, self.spec.costs.fetch_network.kilobyte));
        for (hop, kilobyte) in hops_of_response(&self.spec, call).chain([transmit]) {
            self.report_cpu_hop(hop, bytes, kilobyte);
        }
    }
}
