//! Records sessions of `trial serve` with hand-built frames, and replays, views, explains and shrinks them.

use kafka::log::batch::crc32c;
use serde_json::Value;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Duration;
use xxhash_rust::xxh3::xxh3_64;

/// A session that Trial 0.1.1 has recorded. Its first cluster loses a record that was sent with `acks=1`.
const FORMAT_1: &[u8] = include_bytes!("format-1.session");

const SCENARIO: &str = r#"{
    "format": 2, "title": "One partition", "steps": [], "verdicts": {"3.9": "holds"},
    "cluster": {"brokers": 3, "topics": {"orders": {"assignment": [[1, 2, 0]]}}}
}"#;

/// The size of an entry's header.
const HEADER: usize = 21;

/// A `trial serve` that records to `s.session`.
struct Server {
    process: Child,
    /// The address of broker 1, which leads `orders-0`.
    leader: String,
    control: String,
}

impl Server {
    fn start(directory: &Path, options: &[&str]) -> Server {
        std::fs::write(directory.join("cluster.json"), SCENARIO).unwrap();
        let mut command = command(directory, &["serve", "cluster.json", "--record", "s.session"]);
        let mut process =
            command.args(options).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        let mut lines = BufReader::new(process.stdout.as_mut().unwrap()).lines().map(Result::unwrap);
        let mut after = |prefix: &str| lines.next().unwrap().strip_prefix(prefix).unwrap().to_owned();
        let (bootstrap, control) = (after("bootstrap.servers="), after("control=http://"));
        Server { leader: bootstrap.split(',').nth(1).unwrap().to_owned(), control, process }
    }

    /// Calls the control API, and asserts that it succeeds.
    fn call(&self, method_and_path: &str, body: &str) {
        let (mut socket, mut response) = (connect(&self.control), String::new());
        let request = format!(
            "{method_and_path} HTTP/1.1\r\nhost: {}\r\nconnection: close\r\ncontent-type: application/json\r\n\
             content-length: {}\r\n\r\n{body}",
            self.control,
            body.len()
        );
        socket.write_all(request.as_bytes()).unwrap();
        socket.read_to_string(&mut response).unwrap();
        assert!(response.starts_with("HTTP/1.1 200"), "{response}");
    }

    /// Sends a request to the leader on a new connection, and returns the response without its correlation id.
    fn request(&self, client_id: &str, (key, version): (i16, i16), body: &[u8]) -> Vec<u8> {
        let header =
            [&key.to_be_bytes()[..], &version.to_be_bytes(), &[0, 0, 0, 1], &string(client_id)].concat();
        let (mut socket, mut size) = (connect(&self.leader), [0; 4]);
        socket.write_all(&sized(&[&header, body].concat())).unwrap();
        socket.read_exact(&mut size).unwrap();
        let mut response = vec![0; u32::from_be_bytes(size) as usize];
        socket.read_exact(&mut response).unwrap();
        response.split_off(4)
    }

    /// Sends one record to `orders-0` with Produce v3 and `acks=1`, and asserts that it is acknowledged.
    fn produce(&self, value: &[u8]) {
        let record = [&[0, 0, 0, 1][..], &varint(value.len()), value, &[0]].concat();
        // The batch's fields under the CRC: attributes and last offset delta (0), timestamps and producer fields (-1),
        // the record count (1), and the record.
        let checked = [&[0; 6][..], &[0xff; 30], &[0, 0, 0, 1], &varint(record.len()), &record].concat();
        let batch = [&[0xff, 0xff, 0xff, 0xff, 2][..], &crc32c(&checked).to_be_bytes(), &checked].concat();
        let records = sized(&[&[0; 8][..], &sized(&batch)].concat());
        let (before_topics, one) = ([0xff, 0xff, 0, 1, 0, 0, 0x27, 0x10], [0, 0, 0, 1]);
        let body = [&before_topics[..], &one, &string("orders"), &one, &[0; 4], &records].concat();
        assert_eq!(self.request("writer", (0, 3), &body)[20..22], [0, 0], "the error code");
    }

    /// Makes the cluster lose an acknowledged record. Also adds a client (`bystander`) and two lists of steps that are
    /// unrelated to the loss.
    fn lose_a_record(&self) {
        self.request("bystander", (18, 0), &[]);
        self.call("POST /steps", r#"[{"run_until": {"leader": {"of": "orders-0", "is": "broker-1"}}}]"#);
        self.produce(b"kept");
        self.call("GET /verdict", "");
        self.call(
            "POST /steps",
            r#"[{"skip": "1s"}, {"cut": {"from": "broker-1", "to": ["broker-2", "broker-0"]}}]"#,
        );
        self.produce(b"lost");
        self.call("GET /story", "");
        self.call("POST /steps", r#"[{"kill": "broker-1"}, {"skip": "25s"}]"#);
        self.call("GET /verdict", "");
        self.call("POST /steps", r#"[{"skip": "5s"}]"#);
    }

    /// Kills the server, and returns its standard error.
    fn kill(mut self) -> String {
        self.process.kill().unwrap();
        std::io::read_to_string(self.process.stderr.take().unwrap()).unwrap()
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        self.process.kill().ok();
        self.process.wait().ok();
    }
}

fn connect(address: &str) -> TcpStream {
    let socket = TcpStream::connect(address).unwrap();
    socket.set_read_timeout(Some(Duration::from_secs(60))).unwrap();
    socket
}

fn string(text: &str) -> Vec<u8> {
    [&(text.len() as u16).to_be_bytes(), text.as_bytes()].concat()
}

fn sized(bytes: &[u8]) -> Vec<u8> {
    [&(bytes.len() as u32).to_be_bytes(), bytes].concat()
}

fn varint(number: usize) -> Vec<u8> {
    let (mut rest, mut bytes) = (number << 1, Vec::new());
    while rest >= 0x80 {
        bytes.push(rest as u8 | 0x80);
        rest >>= 7;
    }
    bytes.push(rest as u8);
    bytes
}

fn command(directory: &Path, arguments: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_trial"));
    command.args(arguments).current_dir(directory).env("NO_COLOR", "1").env_remove("TRIAL_TOKEN");
    command
}

/// Runs `trial`, and returns its exit code, its standard output, and its standard error as one line.
fn run(directory: &Path, arguments: &str) -> (i32, String, String) {
    let output = command(directory, &arguments.split(' ').collect::<Vec<_>>()).output().unwrap();
    let errors = String::from_utf8_lossy(&output.stderr);
    let words: Vec<&str> = errors.split_whitespace().filter(|word| *word != "│").collect();
    (output.status.code().unwrap(), String::from_utf8(output.stdout).unwrap(), words.join(" "))
}

/// Runs `trial` like [`run`], and asserts its exit code.
fn trial(directory: &Path, arguments: &str, expected: i32) -> (String, String) {
    let (code, text, errors) = run(directory, arguments);
    assert_eq!(code, expected, "{arguments}\n{text}{errors}");
    (text, errors)
}

fn objects(text: &str) -> Vec<Value> {
    text.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

/// Returns the position of each entry of a session file.
fn entries(file: &[u8]) -> Vec<usize> {
    let first = file.iter().position(|byte| *byte == b'\n').map(|end| end + 1);
    let next =
        |at: &usize| Some(at + HEADER + body_length(&file[*at..])).filter(|next| next + HEADER <= file.len());
    std::iter::successors(first, next).collect()
}

fn body_length(entry: &[u8]) -> usize {
    u32::from_be_bytes(entry[9..13].try_into().unwrap()) as usize
}

/// Corrects the checksums of an entry that a test has changed.
fn correct_checksums(entry: &mut [u8]) {
    let checksum = |bytes: &[u8]| (xxh3_64(bytes) as u32).to_be_bytes();
    let of_body = checksum(entry.get(HEADER..HEADER + body_length(entry)).unwrap_or_default());
    entry[13..17].copy_from_slice(&of_body);
    let of_header = checksum(&entry[..17]);
    entry[17..HEADER].copy_from_slice(&of_header);
}

#[test]
fn a_session_replays_to_its_hashes_after_a_reset_and_a_kill() {
    let directory = tempfile::tempdir().unwrap();
    let (directory, server) = (directory.path(), Server::start(directory.path(), &[]));
    server.lose_a_record();
    server.call("POST /reset", "");
    server.produce(b"second cluster");
    server.call("POST /steps", r#"[{"run_for": "1ms"}]"#);
    server.kill();
    let path = directory.join("s.session");
    #[cfg(unix)]
    assert_eq!(
        std::os::unix::fs::PermissionsExt::mode(&path.metadata().unwrap().permissions()) & 0o777,
        0o600
    );

    let (text, errors) = trial(directory, "replay s.session --format json", 0);
    assert!(errors.contains("the file is cut off"), "{errors}");
    let [first, second] = &objects(&text)[..] else { panic!("{text}") };
    assert_eq!((&first["ending"], &first["hash"]), (&"complete".into(), &first["recorded_hash"]));
    assert_eq!(first["verdict"]["records"]["lost"][0]["offset"], 1);
    assert_eq!(
        (&second["ending"], &second["verdict"]["records"]["acknowledged"]),
        (&"cut".into(), &1.into())
    );
    assert_eq!(trial(directory, "replay s.session --format json", 0).0, text);
    let (alone, _) = trial(directory, "replay s.session --format json --cluster 2", 0);
    assert_eq!(&objects(&alone)[0], second);
    assert!(trial(directory, "replay s.session --cluster 3", 2).1.contains("has only 2 clusters"));
    assert!(trial(directory, "shrink s.session --cluster 2", 2).1.contains("this session does not fail"));

    // If the response hash of a checkpoint is changed in the file, the replay must report a difference there.
    let mut file = std::fs::read(&path).unwrap();
    let checkpoint = entries(&file).into_iter().filter(|at| file[*at] == b'H').nth(1).unwrap();
    file[checkpoint + HEADER + 8] ^= 1;
    correct_checksums(&mut file[checkpoint..]);
    std::fs::write(&path, &file).unwrap();
    let millis = u64::from_be_bytes(file[checkpoint + 1..checkpoint + 9].try_into().unwrap()) / 1000;
    let (text, _) = trial(directory, "replay s.session --cluster 1", 1);
    assert!(text.contains("responses first differ") && text.contains(&format!("and {millis} ms")), "{text}");
}

#[test]
fn a_loss_is_viewed_explained_and_shrunk() {
    let directory = tempfile::tempdir().unwrap();
    let (directory, server) = (directory.path(), Server::start(directory.path(), &[]));
    server.lose_a_record();
    server.call("POST /reset", "");
    server.kill();

    let (text, errors) = trial(directory, "view s.session --format trace", 0);
    assert!(text.contains("client:writer") && errors.contains("cluster 1 of 2"), "{errors}");
    assert!(!errors.contains("differ"), "{errors}");

    let why = &objects(&trial(directory, "why s.session --futures 0 --format json", 0).0)[0];
    assert_eq!((&why["failure"], &why["scenario"]["failure"]), (&"acks=1".into(), &"acks=1".into()), "{why}");
    assert!(why["slice"].to_string().contains("kill broker-1"), "{why}");
    assert!(why["slice"].to_string().contains("acknowledgement of orders-0 offset 1"), "{why}");

    let (_, errors) = trial(directory, "shrink s.session --tries 30 -o lost.json", 0);
    assert!(errors.contains("shrunk to 1 client, 2 lists of steps"), "{errors}");
    let shrunk = &objects(&trial(directory, "replay s-shrunk.session --format json", 0).0)[0];
    assert_eq!(
        (&shrunk["ending"], &shrunk["verdict"]["records"]["lost_count"]),
        (&"complete".into(), &1.into())
    );
    assert!(std::fs::read_to_string(directory.join("lost.json")).unwrap().contains(r#""by": "acks=1""#));
    trial(directory, "run lost.json", 0);
}

#[test]
fn a_followed_record_is_lost_only_if_its_batch_is() {
    let directory = tempfile::tempdir().unwrap();
    let (directory, server) = (directory.path(), Server::start(directory.path(), &["--record-id", "value"]));
    server.lose_a_record();
    server.call("POST /reset", "");
    server.kill();
    for (id, end) in [("kept", "at offset 0\n"), ("lost", "at offset 1, but LOST since\n")] {
        let (text, _) = trial(directory, &format!("follow s.session {id} --cluster 1"), 0);
        assert!(text.ends_with(end), "{text}");
    }
}

#[test]
fn a_loss_of_the_application_is_explained_and_shrunk_without_new_losses() {
    let directory = tempfile::tempdir().unwrap();
    let (directory, server) = (directory.path(), Server::start(directory.path(), &["--record-id", "value"]));
    server.call("POST /steps", r#"[{"run_until": {"leader": {"of": "orders-0", "is": "broker-1"}}}]"#);
    server.produce(b"written");
    server.call("POST /report", r#"{"acknowledged": ["written", "missing"]}"#);
    server.call("POST /reset", "");
    server.kill();
    let (why, _) = trial(directory, "why s.session", 0);
    assert!(why.contains("`missing` is LOST") && why.contains("NO Produce request ever carried"), "{why}");
    assert!(trial(directory, "shrink s.session", 0).1.contains("shrunk to 1 client, 1 list of steps"));
    let shrunk = &objects(&trial(directory, "replay s-shrunk.session --format json", 1).0)[0];
    assert_eq!(shrunk["verdict"]["application"]["lost"], serde_json::json!(["missing"]));
    assert!(trial(directory, "run s.session", 2).1.contains("is a session file"));
}

#[test]
fn recording_stops_at_the_size_limit_and_the_server_continues() {
    let directory = tempfile::tempdir().unwrap();
    let (directory, server) = (directory.path(), Server::start(directory.path(), &["--record-limit", "1"]));
    (0..4).for_each(|index| server.produce(&vec![index; 400_000]));
    let errors = server.kill();
    assert_eq!(errors.matches("recording has stopped").count(), 1, "{errors}");
    assert!(directory.join("s.session").metadata().unwrap().len() <= 1 << 20);
    let (text, errors) = trial(directory, "replay s.session --format json", 0);
    assert!(errors.contains("recording stopped at the size limit"), "{errors}");
    assert_eq!(objects(&text)[0]["verdict"]["records"]["acknowledged"], 2);
}

#[test]
fn only_a_session_file_is_overwritten() {
    let directory = tempfile::tempdir().unwrap();
    let (directory, path) = (directory.path(), directory.path().join("s.session"));
    std::fs::write(&path, "notes").unwrap();
    let (_, errors) = trial(directory, "serve --record s.session -- true", 2);
    assert!(errors.contains("is not a session file"), "{errors}");
    assert_eq!(std::fs::read(&path).unwrap(), b"notes");
    std::fs::write(&path, FORMAT_1).unwrap();
    Server::start(directory, &[]).kill();
    assert_eq!(objects(&trial(directory, "replay s.session --format json", 0).0).len(), 1);
}

/// This test does not compare the recorded hashes, because a correction of the Kafka model may change them.
#[test]
fn a_stored_session_of_format_1_opens_whole() {
    let directory = tempfile::tempdir().unwrap();
    std::fs::write(directory.path().join("s.session"), FORMAT_1).unwrap();
    let (code, text, errors) = run(directory.path(), "replay s.session --format json");
    assert!(code < 2 && errors.is_empty(), "{errors}");
    let clusters = objects(&text);
    assert_eq!(
        clusters.iter().map(|cluster| &cluster["ending"]).collect::<Vec<_>>(),
        ["complete", "complete"]
    );
    assert_eq!(clusters[0]["verdict"]["records"]["acknowledged"], 2);
}

#[test]
fn a_bad_session_file_gets_one_error() {
    let directory = tempfile::tempdir().unwrap();
    let replay = |change: &dyn Fn(&mut Vec<u8>)| {
        let mut file = FORMAT_1.to_vec();
        change(&mut file);
        std::fs::write(directory.path().join("s.session"), file).unwrap();
        run(directory.path(), "replay s.session --cluster 1")
    };
    let refused = |expected: &str, change: &dyn Fn(&mut Vec<u8>)| {
        let (code, text, errors) = replay(change);
        assert!(code == 2 && text.is_empty() && errors.contains(expected), "{expected}: {errors}");
    };
    let frame = entries(FORMAT_1).into_iter().find(|at| FORMAT_1[*at] == b'F').unwrap();
    refused("has session format 8", &|file| file[14] = b'8');
    refused("its first line", &|file| file[14] = b'x');
    refused("has no cluster configuration", &|file| file.truncate(40));
    refused(&format!("the entry at byte {frame} has a wrong checksum"), &|file| file[frame + HEADER] ^= 1);
    refused("has a header with a wrong checksum", &|file| file[frame + 10] ^= 1);
    let changes: [(&str, usize, &[u8]); 5] = [
        ("claims a length of 4294967295 bytes", 9, &[0xff; 4]),
        ("has fewer bytes than its fields need", 9, &[0; 4]),
        ("unknown kind", 0, b"?"),
        ("earlier than the previous entry", 1, &[0; 8]),
        ("more than 100 years", 1, &[0xff; 8]),
    ];
    for (expected, offset, bytes) in changes {
        refused(expected, &|file| {
            file[frame + offset..][..bytes.len()].copy_from_slice(bytes);
            correct_checksums(&mut file[frame..]);
        });
    }
    for length in [frame, frame + 1, frame + HEADER + 1] {
        let (code, _, errors) = replay(&|file| file.truncate(length));
        assert!(code < 2 && errors.contains("the file is cut off"), "{errors}");
    }
}
