//! Starts `trial serve` on loopback, and talks to it with hand-built frames and HTTP requests.

use bytes::{Buf, BufMut, Bytes};
use kafka::command::ProducerRecord;
use kafka::time::Timestamp;
use serde_json::Value;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

/// How long a test waits for something that must happen.
const PATIENCE: Duration = Duration::from_secs(60);

pub struct Server {
    process: Child,
    pub brokers: Vec<String>,
    pub control: String,
}

impl Server {
    /// Starts a server whose command reads standard input, so that it ends when the test does.
    pub fn start(arguments: &[&str]) -> Server {
        let mut process = Command::new(crate::TRIAL)
            .arg("serve")
            .args(arguments)
            .args(["--", "cat"])
            .env_remove("TRIAL_TOKEN")
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()
            .unwrap();
        let mut output = BufReader::with_capacity(1, process.stdout.as_mut().unwrap()).lines();
        let mut after = |prefix| output.next().unwrap().unwrap().strip_prefix(prefix).unwrap().to_owned();
        let brokers = after("bootstrap.servers=").split(',').map(str::to_owned).collect();
        let control = after("control=http://");
        Server { process, brokers, control }
    }

    /// Ends the server, and returns its exit code and the rest of its output.
    pub fn stop(mut self) -> (i32, String) {
        drop(self.process.stdin.take());
        let output = std::io::read_to_string(self.process.stdout.take().unwrap()).unwrap();
        (self.process.wait().unwrap().code().unwrap(), output)
    }

    /// Sends an HTTP request, whose `headers` each end with a line break. Returns the status and the body.
    pub fn http(&self, request_line: &str, headers: &str, body: &str) -> (u16, String) {
        let mut stream = connect(&self.control);
        let length = body.len();
        let request = format!(
            "{request_line} HTTP/1.1\r\n{headers}connection: close\r\ncontent-length: {length}\r\n\r\n{body}"
        );
        stream.write_all(request.as_bytes()).unwrap();
        let response = std::io::read_to_string(stream).unwrap();
        (response[9..12].parse().unwrap(), response.split_once("\r\n\r\n").unwrap().1.to_owned())
    }

    pub fn post(&self, path: &str, body: &str) -> (u16, String) {
        self.http(&format!("POST {path}"), "host: localhost\r\ncontent-type: application/json\r\n", body)
    }

    #[track_caller]
    pub fn steps(&self, steps: &str) {
        let (status, body) = self.post("/steps", steps);
        assert_eq!(status, 200, "{steps}: {body}");
    }

    pub fn text(&self, path: &str) -> String {
        let (status, body) = self.http(&format!("GET {path}"), "host: localhost\r\n", "");
        assert_eq!(status, 200, "{path}: {body}");
        body
    }

    pub fn get(&self, path: &str) -> Value {
        serde_json::from_str(&self.text(path)).unwrap()
    }

    pub fn client(&self, broker: usize, id: &'static str) -> Client {
        Client { stream: connect(&self.brokers[broker]), id }
    }

    /// Repeats a request until it returns the error code 0, and lets a second pass after each failure.
    pub fn retry(&self, mut request: impl FnMut() -> i16) {
        let failures = (0..60).take_while(|_| request() != 0).inspect(|_| self.steps(r#"[{"skip": "1s"}]"#));
        assert!(failures.count() < 60, "the request keeps failing");
    }
}

pub fn connect(address: &str) -> TcpStream {
    let stream = TcpStream::connect(address).unwrap();
    stream.set_read_timeout(Some(PATIENCE)).unwrap();
    stream
}

/// One connection to a broker.
pub struct Client<S = TcpStream> {
    pub stream: S,
    id: &'static str,
}

pub fn string(text: &str) -> Vec<u8> {
    [&(text.len() as i16).to_be_bytes(), text.as_bytes()].concat()
}

/// Returns the start of a list with one topic, up to the number of its only partition, 0.
fn first_partition(topic: &str) -> Vec<u8> {
    [&[0, 0, 0, 1], &string(topic)[..], &[0, 0, 0, 1, 0, 0, 0, 0]].concat()
}

pub fn take_string(bytes: &mut Bytes) -> String {
    let length = bytes.get_i16() as usize;
    String::from_utf8(bytes.split_to(length).into()).unwrap()
}

impl Client {
    /// Returns whether the connection is open, and nothing has arrived on it.
    pub fn is_silent(&mut self) -> bool {
        self.stream.set_nonblocking(true).unwrap();
        let peeked = self.stream.peek(&mut [0]);
        self.stream.set_nonblocking(false).unwrap();
        peeked.is_err_and(|error| error.kind() == std::io::ErrorKind::WouldBlock)
    }
}

impl<S: Read + Write> Client<S> {
    pub fn new(stream: S, id: &'static str) -> Client<S> {
        Client { stream, id }
    }

    pub fn send(&mut self, key: i16, version: i16, body: &[u8]) {
        let frame =
            [&key.to_be_bytes()[..], &version.to_be_bytes(), &[0; 4], &string(self.id), body].concat();
        self.stream.write_all(&[&(frame.len() as i32).to_be_bytes(), &frame[..]].concat()).unwrap();
    }

    /// Returns the body of the next response, or `None` if the connection is closed.
    pub fn receive(&mut self) -> Option<Bytes> {
        let mut size = [0; 4];
        if let Err(error) = self.stream.read_exact(&mut size) {
            assert_ne!(
                error.kind(),
                std::io::ErrorKind::WouldBlock,
                "the server neither responds nor closes"
            );
            return None;
        }
        let mut frame = vec![0; i32::from_be_bytes(size) as usize];
        self.stream.read_exact(&mut frame).unwrap();
        Some(Bytes::from(frame).slice(4..))
    }

    pub fn call(&mut self, key: i16, version: i16, body: &[u8]) -> Option<Bytes> {
        self.send(key, version, body);
        self.receive()
    }

    /// Returns whether the broker responds to ApiVersions.
    pub fn is_served(&mut self) -> bool {
        self.call(18, 0, &[]).is_some()
    }

    /// Commits an offset of partition 0 of a topic for a group without members. Returns the error code.
    pub fn commit(&mut self, group: &str, topic: &str, offset: i64) -> i16 {
        let member = [string(group), vec![255; 4], string(""), vec![255; 8]].concat();
        let body = [member, first_partition(topic), offset.to_be_bytes().to_vec(), string("")].concat();
        self.call(8, 2, &body).unwrap().slice(first_partition(topic).len()..).get_i16()
    }

    /// Asks for a group's committed offset of partition 0 of a topic. Returns `None` if the response has an error.
    pub fn committed(&mut self, group: &str, topic: &str) -> Option<i64> {
        let response = self.call(9, 1, &[string(group), first_partition(topic)].concat()).unwrap();
        let mut rest = response.slice(first_partition(topic).len()..);
        let (offset, _) = (rest.get_i64(), take_string(&mut rest));
        (rest.get_i16() == 0).then_some(offset)
    }

    /// Joins an empty group, and assigns partition 0 of a topic to itself.
    pub fn own_first_partition(&mut self, group: &str, topic: &str) {
        let sized = |bytes: &[u8]| [&(bytes.len() as i32).to_be_bytes(), bytes].concat();
        let one = vec![0, 0, 0, 1];
        let subscription = [vec![0, 0], one.clone(), string(topic), vec![0; 4]].concat();
        let protocols = [one.clone(), string("range"), sized(&subscription)].concat();
        let timeouts = [60_000i32.to_be_bytes(); 2].concat();
        let join = [string(group), timeouts, string(""), string("consumer"), protocols].concat();
        let mut joined = self.call(11, 2, &join).unwrap().slice(4..);
        assert_eq!(joined.get_i16(), 0);
        let generation = joined.get_i32().to_be_bytes().to_vec();
        let [_protocol, _leader, member] = [(); 3].map(|()| string(&take_string(&mut joined)));
        let assignment = [vec![0, 0], first_partition(topic), vec![0; 4]].concat();
        let sync = [string(group), generation, member.clone(), one, member, sized(&assignment)].concat();
        assert_eq!(self.call(14, 1, &sync).unwrap().slice(4..).get_i16(), 0);
    }

    /// Asks for the end offset of partition 0 of a topic.
    pub fn end_offset(&mut self, topic: &str) -> i64 {
        let body = [vec![255; 4], first_partition(topic), vec![255; 8]].concat();
        self.call(2, 1, &body).unwrap().slice(first_partition(topic).len() + 2 + 8..).get_i64()
    }

    /// Fetches from partition 0 of a topic, without waiting for records.
    pub fn fetch(&mut self, topic: &str, offset: i64) -> bytes::Bytes {
        let most_bytes = (1i32 << 20).to_be_bytes().to_vec();
        let limits = [vec![255; 4], vec![0; 8], most_bytes.clone(), vec![0]].concat();
        let body = [limits, first_partition(topic), offset.to_be_bytes().to_vec(), most_bytes].concat();
        self.call(1, 4, &body).unwrap()
    }

    /// Writes one record to partition 0 of a topic with Produce v3. Returns the error code and the offset.
    pub fn produce(&mut self, topic: &str, acks: i16, value: &str) -> Option<(i16, i64)> {
        let record = ProducerRecord { key: None, value: Some(value.to_owned().into()), headers: Vec::new() };
        let now = std::time::UNIX_EPOCH.elapsed().unwrap().as_millis() as i64;
        let batch = kafka::log::records::build_at(Timestamp(now), &[record]);
        let mut body = Vec::new();
        body.put_i16(-1);
        body.put_i16(acks);
        body.put_i32(30_000);
        body.put_i32(1);
        body.put_slice(&string(topic));
        [1, 0, batch.size() as i32].into_iter().for_each(|number| body.put_i32(number));
        body.put_slice(&[&batch.header.encode()[..], &batch.records].concat());
        let mut response = self.call(0, 3, &body)?.slice(4 + 2 + topic.len() + 8..);
        Some((response.get_i16(), response.get_i64()))
    }
}
