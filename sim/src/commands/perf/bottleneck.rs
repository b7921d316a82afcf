//! Finds what limits the throughput of a test.
//!
//! 1. If the clients slept or were throttled for a large part of the test, `--throughput` or a quota is the limit.
//! 2. Otherwise the limit is the busiest resource that is saturated. Hardware is examined before thread pools, because
//!    a thread that waits for a core or for the disk also counts as busy.
//! 3. If nothing is saturated, the client waits for responses. The limit is then the largest part of that wait.
//!
//! Many rejected batches are named before all of these. Compression or `buffer.memory` is named in place of a limit
//! that it causes.

use super::costs::compression_cost;
use super::network_thread::Connection;
use super::setup::ValidTest;
use kafka::time::Micros;
use simulator::engine::load::{PoolUsage, ResourceUsage, Usage};

/// The utilization, in percent, from which a resource counts as saturated.
const SATURATED: u64 = 85;
/// The share of the test, in percent, from which a wait counts as significant.
const SIGNIFICANT: u64 = 20;

/// What limits the throughput.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Limit {
    Throughput,
    Quota,
    ClientCpu,
    Cores,
    Disk,
    Network,
    NetworkThreads,
    Handlers,
    Replication,
    RoundTrips,
    OneRequestAtATime,
    ClientWaits,
    RejectedBatches,
    Buffer,
    ProducerCompression,
    LeaderCompression,
}

impl Limit {
    /// Returns the name of the limit in tables and in JSON.
    pub fn name(self) -> &'static str {
        match self {
            Limit::Throughput => "--throughput",
            Limit::Quota => "quota",
            Limit::ClientCpu => "client CPU",
            Limit::Cores => "broker CPU",
            Limit::Disk => "disk",
            Limit::Network => "network",
            Limit::NetworkThreads => "network threads",
            Limit::Handlers => "request handlers",
            Limit::Replication => "replication",
            Limit::RoundTrips => "round trips",
            Limit::OneRequestAtATime => "one request at a time",
            Limit::ClientWaits => "waiting in the client",
            Limit::RejectedBatches => "rejected batches",
            Limit::Buffer => "buffer.memory",
            Limit::ProducerCompression => "compression in the producer",
            Limit::LeaderCompression => "compression in the leader",
        }
    }

    /// Returns what would raise the throughput.
    fn advice(self, is_consumer: bool) -> &'static str {
        match (self, is_consumer) {
            (Limit::Throughput, _) => "With `--throughput -1`, the test finds the highest rate.",
            (Limit::RejectedBatches, _) => "Keep `batch.size` below the broker's limit, or raise that limit.",
            (Limit::Buffer, _) => "A higher `buffer.memory` helps.",
            (Limit::ProducerCompression, _) => "A cheaper `compression.type` or more producers help.",
            (Limit::LeaderCompression, _) => {
                "With `compression.type=producer` on the topic, the leader does not compress."
            }
            (Limit::Quota, _) => "Only a higher quota helps, or leaders on more brokers.",
            (Limit::ClientCpu, false) => {
                "More producers help, and so do larger batches or cheaper compression."
            }
            (Limit::ClientCpu, true) => "More consumers help, and so does cheaper compression.",
            (Limit::Cores, _) => "Larger batches help, and so do more cores or more brokers.",
            (Limit::Disk, false) => "Compression, faster disks or more brokers help.",
            (Limit::Disk, true) => "A larger page cache or faster disks help.",
            (Limit::Network, _) => "Compression, a faster network or more brokers help.",
            (Limit::NetworkThreads, _) => "A higher `num.network.threads` or larger batches help.",
            (Limit::Handlers, _) => "A higher `num.io.threads`, more partitions or larger batches help.",
            (Limit::Replication, _) => {
                "Larger batches or more producers help. `acks=1` helps, but can lose records."
            }
            (Limit::RoundTrips, false) => "Larger batches, more requests in flight or more producers help.",
            (Limit::RoundTrips, true) => {
                "A higher `max.partition.fetch.bytes` or leaders on more brokers help."
            }
            (Limit::OneRequestAtATime, _) => {
                "Larger batches, more partitions or more producers help. More broker threads do not."
            }
            (Limit::ClientWaits, false) => {
                "Check `linger.ms`, `buffer.memory` and retries, or send more records if the test is short."
            }
            (Limit::ClientWaits, true) => {
                "Check `fetch.min.bytes`, or read more records if the test is short."
            }
        }
    }
}

/// The limit of a test's throughput, with the measurements that show it.
#[derive(Clone, Debug)]
pub struct Bottleneck {
    pub limit: Limit,
    pub evidence: String,
    pub advice: &'static str,
}

/// The Produce or Fetch requests of one client to one broker.
#[derive(Clone, Debug)]
pub(super) struct ConnectionLoad {
    pub broker: String,
    pub seen_by_client: Connection,
    /// The sum of the requests' `TotalTimeMs`.
    pub in_broker: Micros,
    /// The sum of the requests' `RemoteTimeMs`.
    pub remote: Micros,
}

/// How a client spent the test.
#[derive(Clone, Debug)]
pub(super) struct ClientLoad {
    pub name: String,
    /// The CPU time of the thread that generates records.
    pub application: Micros,
    /// The CPU time of the thread that writes requests and reads responses.
    pub network: Micros,
    /// The time for which the application slept to keep to `--throughput`.
    pub slept: Micros,
    /// The time for which `send()` blocked.
    pub blocked: Micros,
    pub connections: Vec<ConnectionLoad>,
}

/// How a broker spent the test. Utilizations are in percent.
#[derive(Clone, Debug)]
pub(super) struct BrokerLoad {
    pub name: String,
    pub cores: u64,
    pub network_threads: u64,
    pub handlers: u64,
    pub disk: u64,
    pub network_in: u64,
    pub network_out: u64,
    /// The time that cores were in use, summed over the cores.
    pub cpu_time: Micros,
    /// The time that handlers and network threads waited for the disk, summed over the threads.
    pub disk_wait: Micros,
    /// The bytes that were read from the disk because they were not in the page cache.
    pub cold_bytes: u64,
    /// The bytes in the page cache that are not on the disk at the end of the test.
    pub dirty_bytes: u64,
}

/// Returns `part` as a percentage of `whole`, at most 100.
pub(super) fn percent(part: u64, whole: u64) -> u64 {
    ((part * 100 + whole / 2) / whole.max(1)).min(100)
}

impl BrokerLoad {
    /// Returns the load between two readings of a broker's usage.
    pub fn between(name: &str, before: &Usage, after: &Usage) -> BrokerLoad {
        let resource = |of: fn(&Usage) -> ResourceUsage| {
            percent(of(after).busy.0 - of(before).busy.0, of(after).capacity.0 - of(before).capacity.0)
        };
        let pool = |of: fn(&Usage) -> PoolUsage| {
            let total = of(after).time.total() - of(before).time.total();
            percent(total - (of(after).time.idle - of(before).time.idle), total)
        };
        let disk_wait = |usage: &Usage| usage.handlers.time.disk + usage.network_threads.time.disk;
        BrokerLoad {
            name: name.to_owned(),
            cores: resource(|usage| usage.cores),
            network_threads: pool(|usage| usage.network_threads),
            handlers: pool(|usage| usage.handlers),
            disk: resource(|usage| usage.disk),
            network_in: resource(|usage| usage.network_in),
            network_out: resource(|usage| usage.network_out),
            cpu_time: Micros(after.cores.busy.0 - before.cores.busy.0),
            disk_wait: Micros(disk_wait(after) - disk_wait(before)),
            cold_bytes: after.cold_bytes - before.cold_bytes,
            dirty_bytes: after.dirty_bytes,
        }
    }
}

/// How the clients and brokers spent the measured interval. For a consumer, the interval starts after the rebalance.
#[derive(Clone, Debug)]
pub struct Evidence {
    pub(super) elapsed: Micros,
    pub(super) is_of_consumer: bool,
    pub(super) clients: Vec<ClientLoad>,
    pub(super) brokers: Vec<BrokerLoad>,
}

impl Evidence {
    /// Returns a time as a percentage of the measured interval.
    pub(super) fn share(&self, time: Micros) -> u64 {
        percent(time.0, self.elapsed.0)
    }

    pub(super) fn connections(&self) -> impl Iterator<Item = &ConnectionLoad> {
        self.clients.iter().flat_map(|client| &client.connections)
    }

    /// Returns the sum of a counter over all connections.
    pub(super) fn total(&self, of: fn(&Connection) -> u64) -> u64 {
        self.connections().map(|connection| of(&connection.seen_by_client)).sum()
    }

    /// Returns a sentence about the batches that were rejected as too large, if there are any.
    pub(super) fn rejections(&self) -> Option<String> {
        let (rejected, all) = (self.total(|of| of.rejected_batches), self.total(|of| of.batches));
        (rejected > 0).then(|| {
            format!(
                "The brokers rejected {rejected} of {all} batches as too large (`message.max.bytes`, or the topic's \
                 `max.message.bytes`). From Kafka 0.11 on, the producer splits such a batch and retries."
            )
        })
    }
}

/// A possible limit, its utilization in percent, and the sentence that reports it.
type Candidate = (Limit, u64, String);

/// Returns the limit of a test's throughput.
pub(super) fn diagnose(valid: &ValidTest, evidence: &Evidence) -> Bottleneck {
    let saturated = |candidates: Vec<Candidate>| {
        let busiest = candidates.into_iter().rev().max_by_key(|(_, utilization, _)| *utilization);
        busiest.filter(|(_, utilization, _)| *utilization >= SATURATED).map(|(limit, _, text)| (limit, text))
    };
    let rejected = percent(evidence.total(|of| of.rejected_bytes), evidence.total(|of| of.bytes));
    let (limit, text) = evidence
        .rejections()
        .filter(|_| rejected >= SIGNIFICANT)
        .map(|text| (Limit::RejectedBatches, text))
        .or_else(|| rate_limit(evidence))
        .or_else(|| saturated(hardware(valid, evidence)))
        .or_else(|| saturated(thread_pools(evidence)))
        .unwrap_or_else(|| longest_wait(valid, evidence));
    let cause = compression(valid, evidence, limit, &text).or_else(|| small_buffer(valid, evidence, limit));
    let (limit, text) = cause.unwrap_or((limit, text));
    Bottleneck { limit, evidence: text, advice: limit.advice(evidence.is_of_consumer) }
}

/// Names compression if it takes at least half of the CPU time behind `limit`, which `text` describes.
fn compression(valid: &ValidTest, evidence: &Evidence, limit: Limit, text: &str) -> Option<(Limit, String)> {
    let test = &valid.test;
    let (cause, whose, cost, cpu_time): (_, _, _, u64) = match limit {
        _ if evidence.is_of_consumer => return None,
        Limit::ClientCpu => {
            let busy = |of: &ClientLoad| match test.client_cores {
                1 => of.application.0 + of.network.0,
                _ => of.application.0.max(of.network.0),
            };
            let cost = compression_cost(test.record_size, valid.producer.compression, test.client_cpu_speed);
            (Limit::ProducerCompression, "that time", cost, evidence.clients.iter().map(busy).sum())
        }
        Limit::Cores | Limit::Handlers | Limit::OneRequestAtATime | Limit::RoundTrips => {
            let cost = compression_cost(test.record_size, valid.recompression?, test.cpu_speed);
            let cpu_time = evidence.brokers.iter().map(|of| of.cpu_time.0).sum();
            (Limit::LeaderCompression, "the brokers' CPU time", cost, cpu_time)
        }
        _ => return None,
    };
    let compressing = Micros(cost.saturating_mul(test.records) / 1000);
    let share = percent(compressing.0, cpu_time);
    // With a long network latency, compression can be most of the CPU time and still a small part of the test.
    (share >= 50 && evidence.share(compressing) >= 50)
        .then(|| (cause, format!("{text} Compression takes {share}% of {whose}.")))
}

/// Names `buffer.memory` if `send()` blocks because the buffer holds too few batches. Any other limit also fills the
/// buffer, so blocking alone is no evidence.
fn small_buffer(valid: &ValidTest, evidence: &Evidence, limit: Limit) -> Option<(Limit, String)> {
    let batch = u64::from(valid.producer.batch_size).max(valid.stored_record_size());
    let batches = valid.producer.buffer_memory? / batch;
    let has_no_spare_batch = batches <= valid.test.partitions;
    let is_too_small = match limit {
        Limit::RoundTrips | Limit::ClientWaits => {
            has_no_spare_batch || batches < valid.producer.max_in_flight as u64
        }
        Limit::OneRequestAtATime | Limit::Replication => batches <= 1,
        _ => false,
    };
    let blocked = evidence.clients.iter().map(|client| evidence.share(client.blocked)).max()?;
    (is_too_small && blocked >= SIGNIFICANT).then(|| {
        let plural = if batches == 1 { "" } else { "es" };
        let text = format!(
            "The buffer holds only {batches} batch{plural}, and `send()` blocks for {blocked}% of the test."
        );
        (Limit::Buffer, text)
    })
}

fn rate_limit(evidence: &Evidence) -> Option<(Limit, String)> {
    let throttled = evidence.connections().max_by_key(|connection| connection.seen_by_client.throttled)?;
    let share = evidence.share(throttled.seen_by_client.throttled);
    if share >= SIGNIFICANT {
        return Some((
            Limit::Quota,
            format!("{} throttled the client for {share}% of the test.", throttled.broker),
        ));
    }
    // An application that sleeps is still limited by the cluster if `close()` then waits long for its records.
    let slept = evidence.clients.iter().map(|client| evidence.share(client.slept)).min()?;
    let keeps_up =
        |client: &ClientLoad| evidence.share(client.slept + client.application + client.network) >= 95;
    (slept > 0 && evidence.clients.iter().all(keeps_up)).then(|| {
        (
            Limit::Throughput,
            format!("The cluster keeps up, and the application sleeps for {slept}% of the test."),
        )
    })
}

fn hardware(valid: &ValidTest, evidence: &Evidence) -> Vec<Candidate> {
    let mut all = Vec::new();
    for BrokerLoad { name, cores, disk, network_in, network_out, disk_wait, .. } in &evidence.brokers {
        // Writes go to the page cache, so a busy disk limits the throughput only if threads wait for it.
        let waited = evidence.share(*disk_wait);
        if waited >= SIGNIFICANT {
            let text = format!(
                "The disk of {name} is {disk}% busy, and threads wait for it for {waited}% of the test."
            );
            all.push((Limit::Disk, if waited >= 50 { SATURATED.max(*disk) } else { *disk }, text));
        }
        for (share, direction) in [(network_in, "incoming"), (network_out, "outgoing")] {
            all.push((Limit::Network, *share, format!("{name} uses {share}% of its {direction} bandwidth.")));
        }
        all.push((Limit::Cores, *cores, format!("The cores of {name} are {cores}% busy.")));
    }
    for ClientLoad { name, application, network, .. } in &evidence.clients {
        let mut add = |time: Micros, what: &str| {
            let share = evidence.share(time);
            all.push((Limit::ClientCpu, share, format!("The {what} of {name} is {share}% busy.")));
        };
        if evidence.is_of_consumer {
            add(*network, "thread");
        } else if valid.test.client_cores == 1 {
            add(*application + *network, "only core");
        } else {
            add(*application, "application thread");
            add(*network, "sender thread");
        }
    }
    all
}

fn thread_pools(evidence: &Evidence) -> Vec<Candidate> {
    let of_broker = |BrokerLoad { name, network_threads, handlers, .. }: &BrokerLoad| {
        [
            (Limit::Handlers, *handlers, format!("The request handlers of {name} are {handlers}% busy.")),
            (
                Limit::NetworkThreads,
                *network_threads,
                format!("The network threads of {name} are {network_threads}% busy."),
            ),
        ]
    };
    evidence.brokers.iter().flat_map(of_broker).collect()
}

fn longest_wait(valid: &ValidTest, evidence: &Evidence) -> (Limit, String) {
    let busiest = evidence.connections().max_by_key(|connection| connection.seen_by_client.busy);
    let ConnectionLoad { broker, seen_by_client, in_broker, remote } = busiest.expect("a request was sent");
    let Connection { requests, busy, response_time, .. } = *seen_by_client;
    let each = |time: Micros| format!("{:.2} ms", time.0 as f64 / requests.max(1) as f64 / 1000.0);
    let (waiting, response) = (evidence.share(busy), each(response_time));
    let working = evidence.share(evidence.clients[0].network);
    if evidence.is_of_consumer && waiting < 50 && working >= 50 {
        let text = format!(
            "The consumer's thread works for {working}% of the test, and waits for the next Fetch response in between."
        );
        return (Limit::ClientCpu, text);
    }
    if waiting < 50 {
        let text =
            format!("Nothing is saturated, and a request is in flight for only {waiting}% of the test.");
        return (Limit::ClientWaits, text);
    }
    if evidence.is_of_consumer {
        let text = format!(
            "The consumer has one Fetch request in flight to each broker. A response from {broker} takes {response}, \
             and the consumer waits for one for {waiting}% of the test."
        );
        return (Limit::RoundTrips, text);
    }
    if remote.0 * 2 >= busy.0 {
        let text = format!(
            "A request spends {} in {broker}, and waits for the followers for {} of that. Meanwhile the broker reads \
             no other request of that connection.",
            each(*in_broker),
            each(*remote)
        );
        return (Limit::Replication, text);
    }
    let (max_in_flight, round_trip) = (valid.producer.max_in_flight, valid.test.latency.0 * 2);
    if max_in_flight == 1 || round_trip * requests * 2 >= response_time.0 {
        let text = format!(
            "A response from {broker} takes {response}, of which {:.2} ms are network latency, and \
             `max.in.flight.requests.per.connection` is {max_in_flight}.",
            round_trip as f64 / 1000.0
        );
        return (Limit::RoundTrips, text);
    }
    let text = format!(
        "A broker handles one request of a connection at a time. {broker} takes {} for each, and the connection has \
         a request in flight for {waiting}% of the test.",
        each(busy)
    );
    (Limit::OneRequestAtATime, text)
}
