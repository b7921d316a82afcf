//! The output of `trial perf`: the summary lines of Kafka's tools, the bottleneck, and the table and chart of a sweep.

use super::bottleneck::{BrokerLoad, ClientLoad, Limit};
use super::network_thread::Connection;
use super::restart::Restarts;
use super::run::{Measurement, STALL_TIMEOUT};
use super::setup::Test;
use kafka::time::{Micros, Timestamp};
use serde_json::{Value, json};
use simulator::base::iso_date;
use simulator::base::layout::{counted, page, table, wrapped};
use simulator::language::grammar::words::{Bandwidth, ByteSize, Span};
use simulator::story::duration::brief;
use std::collections::BTreeMap;

/// The sentence that ends every output.
const DISCLAIMER: &str = "These numbers come from a model, not from a real cluster, and are rounded to two digits. \
    Use them to compare settings. docs/internals/calibration.md compares the model with real Kafka.";

const CONSUMER_HEADER: &str = "start.time, end.time, data.consumed.in.MB, MB.sec, data.consumed.in.nMsg, nMsg.sec, \
    rebalance.time.ms, fetch.time.ms, fetch.MB.sec, fetch.nMsg.sec";

/// The number of characters of the longest bar in a chart.
const BAR: f64 = 50.0;
/// A test is too short if it lasts less than this many times the mean latency of a record.
const LEAST_LATENCIES: u64 = 8;
/// A test is also too short if it has fewer requests than this, or takes less time than [`SHORTEST_TEST`].
const LEAST_REQUESTS: u64 = 20;
/// The fewest records that are suggested for a test at full speed which was too short.
const LEAST_SUGGESTED_RECORDS: u64 = 100_000;
const SHORTEST_TEST: Micros = Micros(250_000);
/// The largest number of clients or brokers that the table of utilizations lists.
const LISTED: usize = 6;

fn seconds(time: Micros) -> f64 {
    time.0.max(1) as f64 / 1e6
}

fn millis(time: Micros) -> f64 {
    time.0 as f64 / 1e3
}

/// Returns the size of the values of `records` records in the unit that Kafka's tools call MB: 1,048,576 bytes.
fn megabytes(test: &Test, records: f64) -> f64 {
    records * test.record_size as f64 / (1024.0 * 1024.0)
}

/// Rounds a result to two significant digits. The model is not more precise than that.
fn rounded(value: f64) -> f64 {
    format!("{value:.1e}").parse().expect("the text is a number")
}

fn paragraph(text: &str) -> String {
    wrapped(text, page()).join("\n") + "\n"
}

/// Formats a time in UTC as Kafka's consumer test does: `yyyy-MM-dd HH:mm:ss:SSS`.
fn date(time: Timestamp) -> String {
    let millis = time.0 % 86_400_000;
    let (hour, minute, second) = (millis / 3_600_000, millis / 60_000 % 60, millis / 1000 % 60);
    format!("{} {hour:02}:{minute:02}:{second:02}:{:03}", iso_date::day(time), millis % 1000)
}

/// Describes the cluster and the machines of a test.
fn heading(test: &Test) -> String {
    let machine = &test.machine;
    format!(
        "Kafka {} with {}: {}, {}, {}, {}. Each broker has {}, a disk of {}, a network of {} and a page cache \
         of {}. The network latency is {}.",
        test.era.release,
        if test.has_quorum() { "KRaft" } else { "ZooKeeper" },
        counted(test.brokers, "broker", "brokers"),
        counted(test.partitions, "partition", "partitions"),
        counted(test.replication_factor, "replica", "replicas"),
        if test.is_consumer {
            counted(1, "consumer", "consumers")
        } else {
            counted(test.producers, "producer", "producers")
        },
        counted(machine.cores.into(), "core", "cores"),
        Bandwidth(machine.disk),
        Bandwidth(machine.network),
        ByteSize(machine.page_cache),
        Span(test.latency),
    )
}

impl Measurement {
    /// Returns the records per second. For a consumer, the time of the rebalance is not counted.
    pub fn rate(&self) -> f64 {
        self.records as f64 / seconds(self.evidence.elapsed)
    }

    /// Returns a sentence for each reason why records were not acknowledged or not received.
    fn failures(&self, test: &Test) -> Vec<String> {
        let failed = |(error, count)| format!("{count} of {} records failed with {error}.", test.records);
        let stalled = (self.unfinished > 0).then(|| {
            let (count, timeout) = (self.unfinished, Span(STALL_TIMEOUT));
            format!(
                "{count} of {} records have no result: the test made no progress for {timeout}.",
                test.records
            )
        });
        let dropped = Some(self.evidence.total(|of| of.dropped)).filter(|count| *count > 0).map(|count| {
            format!(
                "A broker closed the connection of {} with `acks=0`. Their records count as sent, but may be lost.",
                counted(count, "request", "requests")
            )
        });
        let is_compacted = test
            .topic_settings
            .iter()
            .any(|(name, value)| name == "cleanup.policy" && value.contains("compact"));
        let keyless = (is_compacted && !self.failed.is_empty()).then(|| {
            "A compacted topic rejects records without a key, which are all that this test sends.".to_owned()
        });
        self.failed.iter().map(failed).chain(keyless).chain(stalled).chain(dropped).collect()
    }

    /// Returns the summary that Kafka's tool prints.
    fn summary(&self, test: &Test) -> String {
        let (records, rate, latencies) = (self.records, self.rate(), &self.latencies);
        if !test.is_consumer {
            let [p50, p95, p99, p999] =
                [500, 950, 990, 999].map(|permille| rounded(latencies.percentile(permille) as f64));
            return format!(
                "{records} records sent, {:.6} records/sec ({:.2} MB/sec), {:.2} ms avg latency, {}.00 ms max \
                 latency, {p50} ms 50th, {p95} ms 95th, {p99} ms 99th, {p999} ms 99.9th.",
                rounded(rate),
                rounded(megabytes(test, rate)),
                rounded(millis(latencies.mean())),
                rounded(latencies.max() as f64),
            );
        }
        let overall = records as f64 / seconds(self.elapsed);
        format!(
            "{CONSUMER_HEADER}\n{}, {}, {:.4}, {:.4}, {records}, {:.4}, {}, {}, {:.4}, {:.4}",
            date(self.started_at),
            date(Timestamp(self.started_at.0 + self.elapsed.millis() as i64)),
            megabytes(test, records as f64),
            rounded(megabytes(test, overall)),
            rounded(overall),
            self.rebalance.millis(),
            self.elapsed.millis() - self.rebalance.millis(),
            rounded(megabytes(test, rate)),
            rounded(rate),
        )
    }

    /// Returns a warning if the start and the end of the test take so much of it that its rate means little.
    fn length_warning(&self, test: &Test) -> Option<String> {
        let (elapsed, latency) = (self.evidence.elapsed, self.latencies.mean());
        let requests = self.evidence.total(|of| of.requests);
        let why = if self.records == 0 {
            return None;
        } else if elapsed.0 < latency.0 * LEAST_LATENCIES {
            format!("it took {}, and the average record waited {}", brief(elapsed), brief(latency))
        } else if requests < LEAST_REQUESTS {
            format!("it had only {}", counted(requests, "request", "requests"))
        } else if elapsed < SHORTEST_TEST {
            format!("it took only {}", brief(elapsed))
        } else {
            return None;
        };
        Some(format!(
            "The test is TOO SHORT to show a steady rate: {why}. A longer test can give a very different result. Try \
             at least `--num-records {}`.",
            (test.records * 10).max(if test.throughput.is_some() { 0 } else { LEAST_SUGGESTED_RECORDS })
        ))
    }

    /// Returns the warnings about the result, other than that the test is too short.
    fn warnings(&self, test: &Test) -> Vec<String> {
        let is_named = self.bottleneck.as_ref().is_some_and(|named| named.limit == Limit::RejectedBatches);
        let rejections = self.evidence.rejections().filter(|_| !is_named);
        [rejections, self.quota_warning(test), self.page_cache_warning(test)].into_iter().flatten().collect()
    }

    /// Returns a warning if a client was faster than its quota, which only a short test allows.
    fn quota_warning(&self, test: &Test) -> Option<String> {
        let name = if test.is_consumer { "consumer_byte_rate" } else { "producer_byte_rate" };
        let quota: f64 = test.quotas.iter().rfind(|(given, _)| given == name)?.1.parse().ok()?;
        // Each broker enforces the quota for each client id.
        let shares_id = test.producer_settings.iter().any(|(given, _)| given == "client.id");
        let mut bytes: BTreeMap<_, u64> = BTreeMap::new();
        for client in &self.evidence.clients {
            for connection in &client.connections {
                let id = (!shares_id).then_some(&client.name);
                *bytes.entry((id, &connection.broker)).or_default() += connection.seen_by_client.bytes;
            }
        }
        let ((_, broker), most) = bytes.into_iter().max_by_key(|(_, bytes)| *bytes)?;
        let rate = most as f64 / seconds(self.evidence.elapsed);
        (rate > quota * 1.05).then(|| {
            format!(
                "The quota does not allow this rate in the long run: {broker} served a client at {rate:.0} bytes per \
                 second, and `{name}` is {quota}. A broker averages the rate over about ten seconds by default, so a \
                 new client can send or fetch that much at once. Use more records."
            )
        })
    }

    /// Returns a warning if the test was faster than a disk, which only the page cache allows.
    fn page_cache_warning(&self, test: &Test) -> Option<String> {
        let broker = self.evidence.brokers.iter().max_by_key(|broker| broker.dirty_bytes)?;
        let bytes = self.evidence.total(Connection::accepted_bytes) * test.replication_factor;
        let brokers = test.brokers.min(test.partitions * test.replication_factor);
        let rate = bytes as f64 / brokers as f64 / seconds(self.elapsed);
        (!test.is_consumer && rate > test.machine.disk as f64 * 1.1).then(|| {
            format!(
                "The disks cannot sustain this rate: {} MB in the page cache of {} are not written yet. A longer \
                 test is limited to {} for each broker.",
                broker.dirty_bytes / 1_000_000,
                broker.name,
                Bandwidth(test.machine.disk)
            )
        })
    }

    fn utilizations(&self) -> String {
        let evidence = &self.evidence;
        let row = |name: &str, shares: &[u64]| {
            [name.to_owned()].into_iter().chain(shares.iter().map(|share| format!("{share}%"))).collect()
        };
        let listing = |header: &[&str], rows: Vec<Vec<String>>| {
            let more = rows
                .len()
                .checked_sub(LISTED)
                .filter(|more| *more > 0)
                .map(|more| vec![format!("{more} more")]);
            let header = header.iter().map(|name| (*name).to_owned()).collect();
            table(
                &[header].into_iter().chain(rows.into_iter().take(LISTED)).chain(more).collect::<Vec<_>>(),
                &[],
            )
        };
        let client = |ClientLoad { name, application, network, .. }: &ClientLoad| {
            let shares = [evidence.share(*application), evidence.share(*network)];
            row(name, &shares[usize::from(evidence.is_of_consumer)..])
        };
        let broker = |of: &BrokerLoad| {
            row(
                &of.name,
                &[of.cores, of.network_threads, of.handlers, of.disk, of.network_in, of.network_out],
            )
        };
        let of_clients: &[&str] = match evidence.is_of_consumer {
            true => &["busy", "consumer thread"],
            false => &["busy", "application thread", "sender thread"],
        };
        let of_brokers =
            ["busy", "cores", "network threads", "request handlers", "disk", "network in", "network out"];
        let mut brokers: Vec<&BrokerLoad> = evidence.brokers.iter().collect();
        if brokers.len() > LISTED {
            brokers.sort_by_key(|broker| std::cmp::Reverse(broker.cpu_time));
        }
        listing(of_clients, evidence.clients.iter().map(client).collect())
            + "\n"
            + &listing(&of_brokers, brokers.into_iter().map(broker).collect())
    }

    /// Returns the text output of one test.
    pub fn text(&self, test: &Test) -> String {
        let mut text: String =
            self.failures(test).iter().map(|line| paragraph(&format!("FAILED: {line}"))).collect();
        text += &format!("{}\n\n", self.summary(test));
        text.extend(self.length_warning(test).map(|warning| paragraph(&warning) + "\n"));
        if let Some(bottleneck) = &self.bottleneck {
            let (name, evidence, advice) = (bottleneck.limit.name(), &bottleneck.evidence, bottleneck.advice);
            text += &paragraph(&format!("Bottleneck: {name}. {evidence} {advice}"));
            text.extend(self.warnings(test).iter().map(|warning| paragraph(warning)));
            let (requests, batches) =
                (self.evidence.total(|of| of.requests), self.evidence.total(Connection::accepted_batches));
            text += &paragraph(&format!(
                "The test took {:.3} s and {}. On average, a request has {:.1} batches, and a batch has {:.1} \
                 records in {} bytes.",
                seconds(self.elapsed),
                counted(requests, "request", "requests"),
                self.evidence.total(|of| of.batches) as f64 / requests as f64,
                self.records as f64 / batches as f64,
                self.evidence.total(Connection::accepted_bytes) / batches.max(1),
            ));
            if test.is_consumer {
                text += &paragraph(
                    "The percentages exclude the time of the rebalance, as `fetch.nMsg.sec` does.",
                );
            }
            text += &format!("\n{}\n", self.utilizations());
        }
        text + &paragraph(&heading(test)) + &paragraph(DISCLAIMER)
    }

    /// Returns the JSON output of one test.
    pub fn json(&self, test: &Test) -> Value {
        let (evidence, latencies) = (&self.evidence, &self.latencies);
        let client = |of: &ClientLoad| {
            json!({
                "name": of.name,
                "application_thread_cpu_ms": millis(of.application),
                "network_thread_cpu_ms": millis(of.network),
            })
        };
        let broker = |of: &BrokerLoad| {
            json!({
                "name": of.name,
                "cpu_ms": millis(of.cpu_time),
                "busy_percent": {
                    "cores": of.cores,
                    "network_threads": of.network_threads,
                    "request_handlers": of.handlers,
                    "disk": of.disk,
                    "network_in": of.network_in,
                    "network_out": of.network_out,
                },
                "bytes_read_from_disk": of.cold_bytes,
                "dirty_bytes": of.dirty_bytes,
            })
        };
        let mut object = json!({
            "source": "model",
            "test": if test.is_consumer { "consumer" } else { "producer" },
            "era": test.era.release.to_string(),
            "failed": self.failed,
            "unfinished": self.unfinished,
            "dropped_requests": evidence.total(|of| of.dropped),
            "records": self.records,
            "elapsed_ms": millis(self.elapsed),
            "records_per_second": self.rate(),
            "mb_per_second": megabytes(test, self.rate()),
            "summary": self.summary(test),
            "bottleneck": self.bottleneck.as_ref().map(|bottleneck| {
                json!({ "name": bottleneck.limit.name(), "evidence": bottleneck.evidence, "advice": bottleneck.advice })
            }),
            "too_short": self.length_warning(test).is_some(),
            "warnings": self.length_warning(test).into_iter().chain(self.warnings(test)).collect::<Vec<_>>(),
            "requests": evidence.total(|of| of.requests),
            "batches": evidence.total(Connection::accepted_batches),
            "rejected_batches": evidence.total(|of| of.rejected_batches),
            "batch_bytes": evidence.total(Connection::accepted_bytes),
            "clients": evidence.clients.iter().map(client).collect::<Vec<_>>(),
            "brokers": evidence.brokers.iter().map(broker).collect::<Vec<_>>(),
        });
        if test.is_consumer {
            object["rebalance_ms"] = json!(millis(self.rebalance));
        } else {
            object["latency_ms"] = json!({
                "avg": millis(latencies.mean()),
                "max": latencies.max(),
                "p50": latencies.percentile(500),
                "p95": latencies.percentile(950),
                "p99": latencies.percentile(990),
                "p999": latencies.percentile(999),
            });
        }
        for (_, key, time) in self.restarts.iter().flat_map(restart_times) {
            object[key] = json!(time.map(millis));
        }
        object
    }
}

/// Returns each time of a broker's restarts, with its column heading and its JSON key.
fn restart_times(restarts: &Restarts) -> [(&'static str, &'static str, Option<Micros>); 5] {
    let after_detection = restarts.failover.zip(restarts.detection).map(|(all, part)| Micros(all.0 - part.0));
    [
        ("failover after kill -9", "failover_ms", restarts.failover),
        ("of which elections", "elections_ms", after_detection),
        ("start after kill -9", "unclean_start_ms", restarts.unclean_start),
        ("controlled shutdown", "controlled_shutdown_ms", restarts.shutdown),
        ("start after shutdown", "clean_start_ms", restarts.clean_start),
    ]
}

/// One test of a sweep.
pub struct Row<'a> {
    /// The value of the swept setting.
    pub value: &'a str,
    pub test: &'a Test,
    pub report: Measurement,
}

/// Returns the text output of a sweep over the setting `name`: a table and a bar chart of the throughput.
pub fn sweep_text(name: &str, rows: &[Row<'_>]) -> String {
    let mut text = String::new();
    for Row { value, test, report } in rows {
        text.extend(
            report.failures(test).iter().map(|line| paragraph(&format!("FAILED: {name}={value}: {line}"))),
        );
    }
    for Row { value, test, report } in rows {
        text.extend(
            report.length_warning(test).map(|warning| paragraph(&format!("{name}={value}: {warning}"))),
        );
    }
    if !text.is_empty() {
        text.push('\n');
    }
    let has_latency = !rows[0].test.is_consumer;
    let cells = |first: [String; 3], latencies: [String; 2], last: [String; 2]| -> Vec<String> {
        first.into_iter().chain(latencies.into_iter().filter(|_| has_latency)).chain(last).collect()
    };
    let mut results = vec![cells(
        [name, "records/sec", "MB/sec"].map(str::to_owned),
        ["avg latency", "99th"].map(str::to_owned),
        ["records/request", "bottleneck"].map(str::to_owned),
    )];
    let fastest = rows.iter().map(|row| rounded(row.report.rate())).fold(f64::MIN_POSITIVE, f64::max);
    let (mut chart, mut restarts) = (vec![vec![name.to_owned(), "records/sec".to_owned()]], Vec::new());
    for Row { value, test, report } in rows {
        let (value, rate, latencies) = ((*value).to_owned(), rounded(report.rate()), &report.latencies);
        let per_request = report.records as f64 / report.evidence.total(|of| of.requests).max(1) as f64;
        let limit = report.bottleneck.as_ref().map_or("-", |bottleneck| bottleneck.limit.name());
        results.push(cells(
            [value.clone(), format!("{rate:.0}"), rounded(megabytes(test, report.rate())).to_string()],
            [millis(latencies.mean()), latencies.percentile(990) as f64]
                .map(|time| format!("{} ms", rounded(time))),
            [rounded(per_request).to_string(), limit.to_owned()],
        ));
        let mark = if report.length_warning(test).is_some() { " (too short)" } else { "" };
        let bar = "█".repeat((rate / fastest * BAR).ceil() as usize);
        chart.push(vec![value.clone(), format!("{bar} {rate:.0}{mark}")]);
        if let Some(times) = report.restarts.as_ref().map(restart_times) {
            if restarts.is_empty() {
                restarts
                    .push([name].into_iter().chain(times.map(|time| time.0)).map(str::to_owned).collect());
            }
            let shown = times.map(|(_, _, time)| {
                time.map_or("never".to_owned(), |time| format!("{:.2} s", rounded(seconds(time))))
            });
            restarts.push([value].into_iter().chain(shown).collect::<Vec<_>>());
        }
    }
    text += &format!("{}\n{}\n", table(&results, &[]), table(&chart, &[]));
    if !restarts.is_empty() {
        text += &format!("{}\n", table(&restarts, &[]));
        text += &paragraph(
            "These times are for the broker that leads the most partitions. The elections begin when its session \
             has expired, and so does each start. A start does not include the start of the JVM.",
        );
    }
    for Row { value, test, report } in rows {
        text.extend(
            report.warnings(test).iter().map(|warning| paragraph(&format!("{name}={value}: {warning}"))),
        );
    }
    if rows[0].test.is_consumer {
        text += &paragraph("The rates exclude the time of the rebalance, as `fetch.nMsg.sec` does.");
    }
    text + &paragraph(&format!("The first row is for {}", heading(rows[0].test))) + &paragraph(DISCLAIMER)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn results_have_two_significant_digits() {
        assert_eq!([112_579.016, 187.35, 0.456, 7.0, 0.0].map(rounded), [110_000.0, 190.0, 0.46, 7.0, 0.0]);
    }

    #[test]
    fn dates_have_the_format_of_the_consumer_test() {
        assert_eq!(date(Timestamp(1_600_000_000_007)), "2020-09-13 12:26:40:007");
        assert_eq!(date(Timestamp(1_709_251_199_999)), "2024-02-29 23:59:59:999");
        assert_eq!(date(Timestamp(1_704_067_200_000)), "2024-01-01 00:00:00:000");
    }
}
