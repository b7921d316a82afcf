//! Tests `trial perf`: its output, the bottlenecks that it names, and the predictions that
//! `docs/internals/calibration.md` publishes.

use crate::migration::file_formats::trial_in;
use regex::Regex;
use serde_json::Value;
use std::path::Path;

fn perf(options: &str) -> (i32, String, String) {
    let arguments: Vec<&str> = ["perf"].into_iter().chain(options.split_whitespace()).collect();
    trial_in(Path::new(env!("CARGO_MANIFEST_DIR")), &arguments)
}

/// Returns the JSON object of each test of a command in which every record succeeds.
fn reports(options: &str) -> Vec<Value> {
    let (code, out, errors) = perf(&format!("{options} --format json"));
    assert_eq!(code, 0, "{options}: {out}{errors}");
    out.lines().map(|line| serde_json::from_str(line).expect("each line is JSON")).collect()
}

fn number(report: &Value, key: &str) -> f64 {
    report[key].as_f64().unwrap_or_else(|| panic!("{key} is missing in {report}"))
}

fn assert_matches(text: &str, pattern: &str) {
    assert!(Regex::new(pattern).expect("the pattern is valid").is_match(text), "{pattern}\n{text}");
}

#[test]
fn a_command_line_of_kafka_gives_the_summary_line_of_kafka() {
    let call = "--topic t --num-records 2000 --record-size 100 --throughput -1 --producer-props \
                bootstrap.servers=localhost:9092 acks=1";
    let (code, out, errors) = perf(call);
    assert_eq!(code, 0, "{errors}");
    assert_matches(
        &out,
        r"^2000 records sent, \d\d0+\.0{6} records/sec \(\d+\.\d\d MB/sec\), \d+\.\d\d ms avg latency, \d+\.00 ms max latency, \d+ ms 50th, \d+ ms 95th, \d+ ms 99th, \d+ ms 99\.9th\.\n",
    );
    assert!(out.contains("These numbers come from a model"), "{out}");
    assert!(errors.contains("`--topic` has no effect"), "{errors}");
    assert_eq!(perf(call).1, out, "the test is deterministic");
}

#[test]
fn the_consumer_test_prints_the_columns_of_kafka() {
    let (code, out, errors) = perf("--consumer --messages 2048 --record-size 1024 --partitions 3");
    assert_eq!(code, 0, "{errors}");
    assert_matches(
        &out,
        r"^start\.time, end\.time, .*, fetch\.nMsg\.sec\n(2020-09-13 \d\d:\d\d:\d\d:\d{3}, ){2}2\.0000, [\d.]+, 2048, [\d.]+, 3\d{3}, \d+, [\d.]+, [\d.]+\n",
    );
}

#[test]
fn each_bottleneck_is_named() {
    for (options, bottleneck) in [
        ("--num-records 1000 --throughput 2000", "--throughput"),
        ("--num-records 5000 --quota producer_byte_rate=200000", "quota"),
        ("--num-records 20000 --producer-props batch.size=200000", "client CPU"),
        ("--num-records 10000 --producers 4 --cores 1", "broker CPU"),
        ("--num-records 5000 --page-cache 1MB --disk 10MB/s", "disk"),
        ("--num-records 5000 --page-cache 1MB --disk 10MB/s --consumer", "disk"),
        ("--num-records 5000 --network 10MB/s", "network"),
        ("--num-records 10000 --producers 8 --broker-props num.network.threads=1", "network threads"),
        ("--num-records 10000 --producers 8 --broker-props num.io.threads=1", "request handlers"),
        ("--num-records 5000 --replicas 3", "replication"),
        ("--num-records 5000 --latency 10ms", "round trips"),
        ("--num-records 5000 --record-size 100 --producer-props batch.size=500", "one request at a time"),
        ("--num-records 500 --producer-props buffer.memory=20000", "buffer.memory"),
        ("--num-records 500 --producer-props compression.type=gzip", "compression in the producer"),
        ("--num-records 500 --topic-props compression.type=gzip", "compression in the leader"),
    ] {
        let report = &reports(options)[0];
        assert_eq!(report["bottleneck"]["name"], bottleneck, "{options}: {report}");
    }
}

#[test]
fn a_rate_above_the_quota_gets_a_warning() {
    for (options, warnings) in [
        ("--quota producer_byte_rate=1000000", 1),
        ("--quota producer_byte_rate=1000000 --sweep acks=1,all", 2),
        ("--quota consumer_byte_rate=1000000 --consumer", 1),
        ("--quota producer_byte_rate=1000000 --throughput 500", 0),
    ] {
        let (_, out, _) = perf(&format!("--num-records 500 {options}"));
        assert_eq!(out.matches("The quota does not allow").count(), warnings, "{options}: {out}");
    }
}

#[test]
fn rejected_batches_are_named_and_not_counted_as_written() {
    let report = &reports("--num-records 5000 --producer-props batch.size=2000000")[0];
    assert_eq!(report["bottleneck"]["name"], "rejected batches", "{report}");
    assert!((5_000_000.0..5_100_000.0).contains(&number(report, "batch_bytes")), "{report}");
    assert!(!report["warnings"].to_string().contains("rejected"), "{report}");
}

#[test]
fn a_test_that_is_too_short_says_so() {
    for (options, warnings) in [
        ("--num-records 5000 --sweep partitions=3,30", 2),
        ("--num-records 5000 --network 1MB/s", 1),
        ("--num-records 2000 --consumer", 1),
        ("--num-records 2000 --producer-props acks=0", 1),
        ("--num-records 5000 --network 1MB/s --producer-props buffer.memory=200000", 0),
        ("--num-records 1000 --throughput 1000", 0),
    ] {
        let (_, out, _) = perf(options);
        assert_eq!(out.matches("TOO SHORT").count(), warnings, "{options}: {out}");
    }
}

#[test]
fn a_scenario_file_gives_the_same_test_as_the_options() {
    let file = r#"{
      "title": "t",
      "cluster": {
        "controller": "kraft", "brokers": 3, "settings": { "num.io.threads": 2, "num.partitions": 4 },
        "machines": { "cores": 2 },
        "topics": { "idle": {}, "orders": { "replication-factor": 2, "min.insync.replicas": 2 } },
        "clients": { "producer-1": { "batch.size": 2000, "linger.ms": 1 } }
      },
      "steps": [{ "workload": { "to": "orders", "every": "1s", "size": 300, "count": 1 } }, { "run_for": "2s" }],
      "verdicts": { "3.7": "holds" }
    }"#;
    let folder = crate::support::folder::Folder::with(&[("c.json", file)]);
    let from_file = folder.trial("perf c.json --num-records 500 --producer-props linger.ms=7");
    from_file.says(0, &["uses the topic orders", "leaves out"]);
    let options = "--num-records 500 --era 3.7 --controller kraft --brokers 3 --partitions 4 --replicas 2 --cores 2 \
                   --record-size 300 --broker-props num.io.threads=2 --topic-props min.insync.replicas=2 \
                   --producer-props batch.size=2000 linger.ms=7";
    assert_eq!(from_file.out, perf(options).1);
    folder.trial("perf c.json --num-records 9 --topic idle").says(0, &["4 partitions, 1 replica"]);
    folder.trial("perf c.json --num-records 9 --topic order").says(2, &["has no topic `order`", "orders"]);
}

#[test]
fn options_without_effect_get_a_warning() {
    let options = "--print-metrics --reporting-interval 5 --show-detailed-stats --hide-header --timeout 9 \
                   --threads 2 --group g --broker-props num.partitions=10 default.replication.factor=3";
    let (code, _, errors) = perf(&format!("--num-records 9 {options}"));
    assert_eq!((code, errors.matches("has no effect").count()), (0, 9), "{errors}");
}

#[test]
fn options_with_the_same_meaning_give_the_same_report() {
    for (one, other) in [
        ("--fetch-size 20000", "--consumer-props max.partition.fetch.bytes=20000"),
        ("--disk 10000000 --page-cache 1000000", "--disk 10MB/s --page-cache 1MB"),
    ] {
        let of = |options| reports(&format!("--consumer --messages 2000 {options}"));
        assert_eq!(of(one), of(other));
        assert_ne!(of(one), of(""));
    }
}

#[test]
fn the_consumer_test_says_that_it_excludes_the_rebalance() {
    for options in ["", "--sweep cores=1,2"] {
        let (_, out, _) = perf(&format!("--consumer --messages 100 {options}"));
        assert!(out.contains("exclude the time of the rebalance"), "{out}");
    }
}

#[test]
fn a_limit_determines_the_rate() {
    // With `acks=0`, only the socket buffers keep the producer from running ahead of the network.
    for (options, expected) in [
        ("--num-records 2000 --throughput 1000 --producers 3", 1000.0),
        ("--num-records 10000 --network 1MB/s", 980.0),
        ("--num-records 10000 --network 1MB/s --producer-props acks=0 buffer.memory=100000", 1000.0),
        ("--num-records 10000 --network 1MB/s --era 0.10.2", 960.0),
    ] {
        let rate = number(&reports(options)[0], "records_per_second");
        assert!((rate / expected - 1.0).abs() < 0.05, "{options}: {rate}");
    }
}

#[test]
fn the_disk_limits_a_long_test_whatever_the_segment_size() {
    let call = "--num-records 30000 --disk 10MB/s --page-cache 10MB --sweep segment.bytes=1048576,1073741824";
    for report in reports(call) {
        assert!((9_500.0..11_500.0).contains(&number(&report, "records_per_second")), "{report}");
    }
}

#[test]
fn a_full_buffer_blocks_the_application() {
    let report = &reports("--num-records 5000 --network 1MB/s --producer-props buffer.memory=500000")[0];
    let longest = number(&report["latency_ms"], "max");
    assert!((450.0..600.0).contains(&longest), "500 kB take 500 ms, not {longest}");
}

#[test]
fn random_letters_shrink_with_gzip_but_not_with_lz4() {
    let rows = reports("--num-records 500 --sweep compression.type=none,lz4,gzip");
    let ratio = |row: usize| number(&rows[row], "batch_bytes") / number(&rows[0], "batch_bytes");
    assert!((0.98..1.02).contains(&ratio(1)) && (0.58..0.68).contains(&ratio(2)), "{rows:?}");
}

#[test]
fn failed_records_come_first() {
    let (code, out, _) = perf("--num-records 10 --record-size 2000000");
    assert_eq!(code, 1);
    assert!(
        out.starts_with("FAILED: 10 of 10 records failed with MESSAGE_TOO_LARGE.\n0 records sent"),
        "{out}"
    );
}

#[test]
fn records_that_are_rejected_with_acks_0_fail_the_test() {
    let (code, out, _) =
        perf("--num-records 1000 --topic-props max.message.bytes=100 --producer-props acks=0");
    assert!(code == 1 && out.starts_with("FAILED: A broker closed the connection"), "{out}");
}

#[test]
fn more_partitions_take_longer_to_fail_over_and_to_start() {
    for era in ["2.8", "4.4"] {
        let rows = reports(&format!("--num-records 100 --era {era} --sweep partitions=3,300"));
        for key in ["elections_ms", "unclean_start_ms", "clean_start_ms"] {
            assert!(number(&rows[1], key) > number(&rows[0], key), "{era}, {key}: {rows:?}");
        }
        assert!(rows.iter().all(|row| number(row, "failover_ms") > 5000.0), "{era}: {rows:?}");
    }
}

#[test]
fn bad_input_gets_one_error() {
    for (options, message) in [
        ("--num-records 0", "`0` is not a valid value for `num-records`"),
        ("--num-records 9 --producer-props batch.sise=1", "did you mean `batch.size`?"),
        ("--num-records 9 --sweep partition=1,2", "did you mean `partitions`?"),
        ("--num-records 9 --sweep acks=1,2", "`2` is not a valid value for `acks`"),
        ("--num-records 9 --brokers 2 --replicas 3", "the number of brokers (2), not 3"),
        ("--num-records 9 --controller zookeeper", "has no ZooKeeper"),
        ("--num-records 9 --disk fast", "`fast` is not a valid value for `disk`"),
        ("--num-records 9 --producer.config missing.properties", "missing.properties: there is no such file"),
        ("--num-records 9 --producer-props transactional.id=t", "does not simulate transactions"),
        ("--num-records 9 --producer-props buffer.memory=10000", "is larger than `buffer.memory`"),
        ("--num-records 9 --payload-file values.txt", "does not support `--payload-file`"),
        ("--num-records 9 --warmup-records 1", "does not support `--warmup-records`"),
        ("--num-records 9 --transactional-id t", "does not support `--transactional-id`"),
        ("--num-records 1000000 --throughput 1", "more than 24 simulated hours"),
        ("--num-records 1000000000 --consumer", "more than 2 GB"),
    ] {
        let (code, out, errors) = perf(options);
        assert!(code == 2 && out.is_empty() && errors.contains(message), "{options}: {errors}");
    }
}

#[test]
fn the_published_predictions_are_true() {
    let read = |path: &str| {
        std::fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join(path)).expect("the file exists")
    };
    let page = read("../docs/internals/calibration.md");
    let measured: Value =
        serde_json::from_str(&read("vectors/perf/measured.json")).expect("the file is JSON");
    let machine = Regex::new(r"`(--cores 1 [^`]*)`").expect("the pattern is valid");
    let machine = &machine.captures(&page).expect("the page gives the options for the machine")[1];
    let row = Regex::new(r"(?m)^\| (\d+)\*? \| `([^`]*)` \| ([\d,]+) \| ([\d,]+) \| ([\d.]+) \|");
    let rows: Vec<_> = row.expect("the pattern is valid").captures_iter(&page).collect();
    let configurations = measured["throughput"].as_array().expect("the configurations are a list");
    assert_eq!(rows.len(), configurations.len());
    for (row, configuration) in crate::size::sample(rows.iter().zip(configurations), 4) {
        let cell = |index: usize| row[index].replace(',', "").parse::<f64>().expect("the cell is a number");
        assert_eq!(
            (cell(1), cell(3)),
            (number(configuration, "number"), number(configuration, "records_per_s"))
        );
        let predicted = number(&reports(&format!("{machine} {}", &row[2]))[0], "records_per_second");
        assert!((predicted / cell(4) - 1.0).abs() < 0.02, "{}: the model now predicts {predicted}", &row[0]);
        assert!((cell(4) / cell(3) - cell(5)).abs() < 0.006, "{}", &row[0]);
    }
}
