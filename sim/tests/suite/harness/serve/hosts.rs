//! Tests what a program under `trial test` meets in the network. The program is this test binary, which runs [`probe`].

use super::support::{Client, take_string};
use bytes::Buf;
use serde_json::{Value, json};
use std::io::Write;
use std::net::{TcpStream, ToSocketAddrs};
use std::process::Command;
use std::time::{Duration, Instant};

/// Returns the host and the port that the broker at a connection advertises for broker 0.
fn advertised(stream: TcpStream) -> String {
    // Metadata version 1, for no topic.
    let mut response = Client::new(stream, "probe").call(3, 1, &[0; 4]).unwrap();
    for _ in 0..response.get_i32() {
        let (id, host, port) = (response.get_i32(), take_string(&mut response), response.get_i32());
        if id == 0 {
            return format!("{host}:{port}");
        }
        response.advance(size_of::<i16>());
    }
    panic!("broker 0 is not listed");
}

/// Learns the host of broker 0 and its address, and tries both 20 s later. Writes what has happened to `seen`.
#[test]
#[ignore = "other tests run this as their program"]
#[allow(clippy::disallowed_methods, clippy::disallowed_types, reason = "a real program has a clock")]
fn probe() {
    let Ok(path) = std::env::var("SEEN") else { return };
    let bootstrap = std::env::var("BOOTSTRAP_SERVERS").unwrap();
    let host = advertised(TcpStream::connect(bootstrap.split(',').nth(1).unwrap()).unwrap());
    let first = host.to_socket_addrs().unwrap().find(|address| address.is_ipv4()).unwrap();
    std::thread::sleep(Duration::from_secs(20));
    let mut seen = std::fs::File::create(path).unwrap();
    writeln!(seen, "{host}").unwrap();
    let lookup = host.to_socket_addrs().ok().and_then(|mut all| all.find(|address| address.is_ipv4()));
    for address in [lookup, Some(first)] {
        let began = Instant::now();
        let outcome = match address.map(TcpStream::connect) {
            Some(Ok(stream)) if Client::new(&stream, "probe").is_served() => "served".to_owned(),
            Some(Ok(_)) => "closed".to_owned(),
            Some(Err(error)) => format!("{:?}", error.kind()),
            None => "unknown".to_owned(),
        };
        writeln!(seen, "{outcome} after {} s", began.elapsed().as_secs()).unwrap();
    }
}

/// Learns the address of broker 0, and keeps connecting to it.
#[test]
#[ignore = "other tests run this as their program"]
#[allow(clippy::disallowed_methods, reason = "a real program waits")]
fn stubborn() {
    let Ok(_) = std::env::var("SEEN") else { return };
    let bootstrap = std::env::var("BOOTSTRAP_SERVERS").unwrap();
    let host = advertised(TcpStream::connect(bootstrap.split(',').nth(1).unwrap()).unwrap());
    let address = host.to_socket_addrs().unwrap().find(|address| address.is_ipv4()).unwrap();
    loop {
        std::thread::sleep(Duration::from_secs(5));
        drop(TcpStream::connect(address));
    }
}

fn run(options: &[&str], cluster: Value, steps: &Value) -> (i32, String, String) {
    run_program(("probe", json!({})), options, cluster, steps)
}

/// Runs a program as this `service`, in a cluster with these keys. The steps begin after it has learnt the host.
/// Returns the exit code, the output, and what the program has seen.
fn run_program(
    (program, service): (&str, Value),
    options: &[&str],
    mut cluster: Value,
    steps: &Value,
) -> (i32, String, String) {
    let folder = tempfile::tempdir().unwrap();
    cluster["brokers"] = 2.into();
    let steps =
        [&[json!({"service": service}), json!({"run_for": "1s"})], &steps.as_array().unwrap()[..]].concat();
    let scenario = json!({"format": 4, "cluster": cluster, "steps": steps, "verdicts": {"4.4": "holds"}});
    std::fs::write(folder.path().join("s.json"), scenario.to_string()).unwrap();
    let output = Command::new(crate::TRIAL)
        .args(["test", "s.json", "--chaos", "none", "--seed", "1"])
        .args(options)
        .arg("--")
        .arg(std::env::current_exe().unwrap())
        .args(["--exact", &format!("harness::serve::hosts::{program}"), "--ignored"])
        .env("SEEN", "seen")
        .current_dir(folder.path())
        .output()
        .unwrap();
    let seen = std::fs::read_to_string(folder.path().join("seen")).unwrap_or_default();
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    (output.status.code().unwrap(), text, Vec::from_iter(seen.lines()).join("; "))
}

#[track_caller]
fn assert_sees(cluster: Value, steps: &Value, expected: &str) {
    let (code, output, seen) = run(&[], cluster, steps);
    assert_eq!((code, seen.as_str()), (0, expected), "{output}");
}

fn moving() -> Value {
    json!([{"kill": "broker-0"}, {"restart": {"node": "broker-0", "address": "new"}}])
}

#[test]
fn connect_succeeds_with_the_first_syn_after_the_heal() {
    let link = json!({"from": "clients", "to": "broker-0"});
    let steps = json!([{"cut": link}, {"run_for": "33s"}, {"heal": link}]);
    assert_sees(json!({}), &steps, "127.0.0.1:9092; served after 19 s; served after 0 s");
}

#[test]
fn connect_gets_the_answer_of_a_blocked_listener() {
    for (answer, error) in [("reset", "ConnectionRefused"), ("unreachable", "HostUnreachable")] {
        let steps =
            json!([{"cut": {"from": "clients", "to": "broker-0", "listener": "clients", "answer": answer}}]);
        assert_sees(json!({}), &steps, &format!("127.0.0.1:9092; {error} after 0 s; {error} after 0 s"));
    }
}

#[test]
fn the_name_of_a_broker_follows_it_and_its_old_address_is_vacant() {
    for (vacant, old) in [("silent", "TimedOut after 134 s"), ("unreachable", "HostUnreachable after 3 s")] {
        let expected = format!("broker-0.kafka.test:9088; served after 0 s; {old}");
        assert_sees(json!({"network": {"vacant": vacant}}), &moving(), &expected);
    }
}

#[test]
fn a_broker_that_is_not_ready_does_not_answer() {
    let steps = json!([{"kill": "broker-0"}, {"restart": {"node": "broker-0", "ready_after": "25s"}}]);
    assert_sees(json!({}), &steps, "127.0.0.1:9092; served after 7 s; served after 0 s");
}

#[test]
fn without_dns_only_a_known_address_works() {
    let steps = json!([{"dns_outage": {"for": "1m"}}]);
    assert_sees(json!({}), &steps, "broker-0.kafka.test:9088; unknown after 0 s; served after 0 s");
}

#[test]
fn an_advertised_localhost_leads_to_no_broker() {
    let expected = "localhost:9088; ConnectionRefused after 0 s; ConnectionRefused after 0 s";
    assert_sees(json!({"advertise": {"clients": "localhost"}}), &json!([]), expected);
}

#[test]
fn in_real_time_a_new_address_is_refused() {
    let (code, output, _) = run(&["--clock", "real"], json!({}), &moving());
    assert!(code == 2 && output.contains("the key `address` cannot be played for real clients"), "{output}");
}

/// Returns the output for a service that never gets further than its first address of broker 0.
fn failure_of_stubborn(mut cluster: Value, steps: &Value) -> String {
    cluster["topics"] = json!({"orders": {"assignment": [[0]]}, "invoices": {"assignment": [[0]]}});
    let expect = ["orders:invoices:at-least-once"];
    let service = json!({"feed": ["orders"], "expect": expect, "for": "20s", "catch_up": "30s"});
    let (code, output, _) = run_program(("stubborn", service), &["--no-shrink"], cluster, steps);
    assert_eq!(code, 1, "{output}");
    output
}

#[test]
fn the_feed_works_and_a_failure_names_the_advertised_localhost() {
    let output = failure_of_stubborn(json!({"advertise": {"clients": "localhost"}}), &json!([]));
    let expected = "has reached invoices; instance 1 tries to connect to a broker at the `localhost`";
    assert!(output.contains(expected), "{output}");
}

#[test]
fn a_failure_names_the_former_address_whatever_answers_there() {
    for vacant in ["silent", "reset"] {
        let output = failure_of_stubborn(json!({"network": {"vacant": vacant}}), &moving());
        let expected =
            "; instance 1 tries to connect to broker-0 at an address that the broker no longer has";
        assert!(output.contains(expected) && !output.contains("is refused"), "{output}");
    }
}

#[test]
fn the_time_to_catch_up_begins_when_dns_works_again() {
    let output = failure_of_stubborn(json!({}), &json!([{"dns_outage": {"for": "5m"}}]));
    let until = output.split_once("sends no request to Kafka until ").expect(&output).1;
    assert!(until.split_once('.').unwrap().0.parse::<u32>().unwrap() > 330, "{output}");
}
