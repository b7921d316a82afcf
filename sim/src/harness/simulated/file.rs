//! The format of a session file, which `docs/internals/sessions.md` describes: one line of text, and then entries with
//! checksums. The entries of each cluster start with its [`Setup`].

use super::journal::Journal;
use crate::harness::backend::{Input, Steps};
use crate::harness::plan::Setup;
use crate::input::parse::parse_with_default_format;
use crate::input::step_list::parse_list;
use crate::migration::session::{converted_steps, older_scenario_format};
use bytes::{Buf, BufMut, Bytes};
use kafka::ids::BrokerId;
use kafka::time::{Micros, Time};
use serde::{Deserialize, Serialize};
use simulator::history::accounts::external::{FailOn, RecordId};
use simulator::language::check::eras;
use simulator::language::check::given::Given;
use simulator::language::grammar::parsed::OnUnmodelled;
use simulator::language::syntax::problem::Problem;
use simulator::language::syntax::source::{SESSION_MAGIC, Source};
use simulator::simulation::resets::MOST_RESETS;
use std::collections::{BTreeMap, BTreeSet};
use std::io::Read;
use std::path::Path;
use xxhash_rust::xxh3::xxh3_64;

/// The format that this version of Trial writes, and the newest that it reads.
const FORMAT: u32 = 7;

/// The size of an entry's header: its kind, time and length, the checksum of its body, and the checksum of these.
pub(super) const HEADER: usize = 1 + 8 + 4 + 4 + 4;

/// The largest body of an entry. It is above the size of the largest frame that the server accepts.
const LARGEST_BODY: usize = 128 << 20;

/// The latest virtual time of an entry: 100 years.
const LATEST: Time = Time(100 * 365 * 86_400 * 1_000_000);

/// The start dates that a setup can have, in milliseconds since 1970.
const START_DATES: std::ops::Range<i64> = 0..1 << 48;

/// The hashes of all events and responses of a `trial serve` run up to some time. A correct replay computes the same.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) struct Hashes {
    /// The hash of the cluster's events.
    pub events: u64,
    /// The hash of the response frames, and of the connections that the cluster has closed.
    pub responses: u64,
}

/// One entry of a session file, without its time.
pub(super) enum Entry {
    /// A cluster starts.
    Setup(Box<Setup>),
    Input(Input),
    Checkpoint(Hashes),
    /// The cluster was reset or the server has stopped, with these final hashes.
    End(Hashes),
    /// The file has reached its size limit, and recording has stopped here.
    Limit,
}

/// The hashes that the recorded session had at virtual time `at`, after its first `inputs` inputs.
#[derive(Copy, Clone, Debug)]
pub(crate) struct Checkpoint {
    pub at: Time,
    pub inputs: usize,
    pub hashes: Hashes,
}

/// How the recording of a cluster ends.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum Ending {
    /// The cluster was reset, or the server has stopped, with these final hashes.
    Complete(Hashes),
    /// The file has reached its size limit.
    Limit,
    /// The file ends before the cluster does.
    Cut,
}

/// The recording of one cluster.
#[derive(Clone, Debug)]
pub(crate) struct Recorded {
    pub journal: Journal,
    pub checkpoints: Vec<Checkpoint>,
    pub ending: Ending,
}

/// The contents of a session file.
pub(crate) struct SessionFile {
    /// The version of Trial that has written the file.
    pub version: String,
    /// The first cluster, and one more for each reset. There is at least one.
    pub clusters: Vec<Recorded>,
}

/// The JSON form of a [`Setup`].
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct StoredSetup {
    name: String,
    scenario: String,
    release: String,
    set: Vec<Given>,
    seed: u64,
    start_millis: i64,
    addresses: BTreeMap<i32, (String, u16)>,
    record_id: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    resets: Option<u32>,
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    fail_on: BTreeSet<FailOn>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    users: Vec<String>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    tls: bool,
    /// Whether the scenario comes from a stored file. Options may have rewritten its text in the current format.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    plays_unmodelled: bool,
}

impl StoredSetup {
    fn of(setup: &Setup) -> StoredSetup {
        let Setup {
            scenario,
            era,
            set,
            seed,
            start_millis,
            addresses,
            record_id,
            resets,
            fail_on,
            users,
            has_tls,
        } = setup;
        StoredSetup {
            name: scenario.source.name.clone(),
            scenario: scenario.source.text.clone(),
            release: era.release.to_string(),
            set: set.clone(),
            seed: *seed,
            start_millis: *start_millis,
            addresses: addresses.iter().map(|(id, (host, port))| (id.0, (host.to_string(), *port))).collect(),
            record_id: record_id.as_ref().map(ToString::to_string),
            resets: Some(*resets).filter(|resets| *resets > 0),
            fail_on: fail_on.clone(),
            users: users.iter().map(ToString::to_string).collect(),
            tls: *has_tls,
            plays_unmodelled: scenario.on_unmodelled == OnUnmodelled::Play,
        }
    }

    fn into_setup(self, format: u32) -> Result<Setup, String> {
        if !START_DATES.contains(&self.start_millis) {
            return Err(format!("has the invalid start date {}", self.start_millis));
        }
        let resets = self.resets.unwrap_or(0);
        if resets > MOST_RESETS {
            return Err(format!("follows {resets} resets, but the limit is {MOST_RESETS}"));
        }
        let addresses =
            self.addresses.into_iter().map(|(id, (host, port))| (BrokerId(id), (host.into(), port)));
        let record_id = self.record_id.as_deref().map(RecordId::of_session).transpose();
        let source = Source::of(&self.name, &self.scenario);
        let mut scenario = parse_with_default_format(source, older_scenario_format(format))
            .map_err(|problem| format!("has an invalid scenario: {}", problem.what))?
            .for_playing();
        if self.plays_unmodelled {
            scenario.on_unmodelled = OnUnmodelled::Play;
        }
        Ok(Setup {
            scenario,
            era: eras::read(&self.release)
                .map_err(|problem| format!("has an unknown release: {}", problem.what))?,
            set: self.set,
            seed: self.seed,
            start_millis: self.start_millis,
            addresses: addresses.collect(),
            record_id: record_id.map_err(|expected| format!("has an invalid record id: {expected}"))?,
            resets,
            fail_on: self.fail_on,
            users: self.users.into_iter().map(Into::into).collect(),
            has_tls: self.tls,
        })
    }
}

/// Returns the first line of a new session file.
pub(super) fn first_line() -> String {
    format!("{SESSION_MAGIC}{FORMAT} {}\n", env!("CARGO_PKG_VERSION"))
}

/// Returns a list of steps from a file with this `format`. An invalid list stays as it is, and is rejected again.
fn posted(json: String, format: u32) -> Steps {
    let converted = || converted_steps(parse_list(&json).ok()?.scenario.steps.clone(), format);
    let steps = if format < FORMAT { converted() } else { None };
    steps.map_or(Steps::Written(json), Steps::Built)
}

fn checksum(bytes: &[u8]) -> u32 {
    xxh3_64(bytes) as u32
}

impl Entry {
    /// Replaces the contents of `bytes` with this entry.
    pub fn encode(&self, at: Time, bytes: &mut Vec<u8>) {
        bytes.clear();
        bytes.resize(HEADER, 0);
        let mut put = |kind: u8, numbers: &[u64], rest: &[u8]| {
            for number in numbers {
                bytes.put_u64(*number);
            }
            bytes.put_slice(rest);
            kind
        };
        let kind = match self {
            Entry::Setup(setup) => {
                put(b'S', &[], &serde_json::to_vec(&StoredSetup::of(setup)).expect("a setup is valid JSON"))
            }
            Entry::Input(Input::Frame { connection, broker, frame }) => {
                put(b'F', &[*connection, broker.0 as u64], frame)
            }
            Entry::Input(Input::Login { connection, broker, login }) => put(
                b'A',
                &[*connection, broker.0 as u64],
                &serde_json::to_vec(login).expect("a login is valid JSON"),
            ),
            Entry::Input(Input::Certified { connection, user }) => put(b'U', &[*connection], user.as_bytes()),
            Entry::Input(Input::Closed { connection }) => put(b'C', &[*connection], &[]),
            Entry::Input(Input::Steps { id, steps }) => put(b'P', &[*id], steps.text().as_bytes()),
            Entry::Input(Input::Report { json }) => put(b'R', &[], json.as_bytes()),
            Entry::Input(Input::MemoryFull(is_full)) => put(b'M', &[u64::from(*is_full)], &[]),
            Entry::Input(Input::Slipped(time)) => put(b'B', &[time.0], &[]),
            Entry::Input(Input::Service(event)) => {
                put(b'I', &[], &serde_json::to_vec(event).expect("an event is valid JSON"))
            }
            Entry::Checkpoint(hashes) => put(b'H', &[hashes.events, hashes.responses], &[]),
            Entry::End(hashes) => put(b'E', &[hashes.events, hashes.responses], &[]),
            Entry::Limit => put(b'L', &[], &[]),
        };
        let (header, body) = bytes.split_at_mut(HEADER);
        let mut fields = &mut header[..];
        fields.put_u8(kind);
        fields.put_u64(at.0);
        fields.put_u32(body.len() as u32);
        fields.put_u32(checksum(body));
        let of_header = checksum(&header[..HEADER - 4]);
        header[HEADER - 4..].copy_from_slice(&of_header.to_be_bytes());
    }

    /// Takes the first entry from `bytes`, which are a part of a file with this `format`. Returns `None` if they end
    /// before the entry does.
    ///
    /// # Errors
    /// What is wrong with the entry, as the predicate of a sentence.
    fn decode(bytes: &mut Bytes, format: u32) -> Result<Option<(Time, Entry)>, String> {
        let Some(mut header) = bytes.get(..HEADER) else { return Ok(None) };
        let of_header = checksum(&header[..HEADER - 4]);
        let kind = header.get_u8();
        let at = Time(header.get_u64());
        let length = header.get_u32() as usize;
        let of_body = header.get_u32();
        if header.get_u32() != of_header {
            return Err("has a header with a wrong checksum".to_owned());
        }
        if length > LARGEST_BODY {
            return Err(format!("claims a length of {length} bytes, but the limit is {LARGEST_BODY}"));
        }
        if bytes.len() < HEADER + length {
            return Ok(None);
        }
        let body = bytes.split_to(HEADER + length).slice(HEADER..);
        if checksum(&body) != of_body {
            return Err("has a wrong checksum".to_owned());
        }
        Ok(Some((at, Entry::of_body(kind, body, format)?)))
    }

    fn of_body(kind: u8, mut body: Bytes, format: u32) -> Result<Entry, String> {
        let number = |body: &mut Bytes| {
            body.try_get_u64().map_err(|_| "has fewer bytes than its fields need".to_owned())
        };
        let text = |body: Bytes| String::from_utf8(body.to_vec()).map_err(|_| "is not UTF-8".to_owned());
        let hashes =
            |body: &mut Bytes| Ok::<_, String>(Hashes { events: number(body)?, responses: number(body)? });
        Ok(match kind {
            b'S' => {
                let stored: StoredSetup = serde_json::from_slice(&body)
                    .map_err(|error| format!("is not a valid cluster setup: {error}"))?;
                Entry::Setup(Box::new(stored.into_setup(format)?))
            }
            b'F' => Entry::Input(Input::Frame {
                connection: number(&mut body)?,
                broker: BrokerId(number(&mut body)? as i32),
                frame: body,
            }),
            b'A' => Entry::Input(Input::Login {
                connection: number(&mut body)?,
                broker: BrokerId(number(&mut body)? as i32),
                login: serde_json::from_slice(&body)
                    .map_err(|error| format!("is not a valid login: {error}"))?,
            }),
            b'U' => {
                Entry::Input(Input::Certified { connection: number(&mut body)?, user: text(body)?.into() })
            }
            b'C' => Entry::Input(Input::Closed { connection: number(&mut body)? }),
            b'P' => Entry::Input(Input::Steps { id: number(&mut body)?, steps: posted(text(body)?, format) }),
            b'R' => Entry::Input(Input::Report { json: text(body)? }),
            b'M' => Entry::Input(Input::MemoryFull(number(&mut body)? != 0)),
            b'B' => Entry::Input(Input::Slipped(Micros(number(&mut body)?))),
            b'I' => Entry::Input(Input::Service(
                serde_json::from_slice(&body)
                    .map_err(|error| format!("is not a valid event of a service: {error}"))?,
            )),
            b'H' => Entry::Checkpoint(hashes(&mut body)?),
            b'E' => Entry::End(hashes(&mut body)?),
            b'L' => Entry::Limit,
            _ => return Err(format!("has the unknown kind {kind}")),
        })
    }
}

/// Returns whether `path` is a regular file that starts like a session file.
pub(crate) fn is_session(path: &Path) -> bool {
    let mut start = [0; SESSION_MAGIC.len()];
    path.is_file()
        && std::fs::File::open(path).and_then(|mut file| file.read_exact(&mut start)).is_ok()
        && start == SESSION_MAGIC.as_bytes()
}

impl SessionFile {
    /// Reads a session file up to its last whole entry.
    ///
    /// # Errors
    /// If the file cannot be read, has a newer format, is damaged, or has no cluster.
    pub fn read(path: &Path) -> Result<SessionFile, Problem> {
        let name = path.display();
        let bytes =
            std::fs::read(path).map_err(|error| Problem::new(format!("{name} cannot be read: {error}")))?;
        let size = bytes.len();
        let mut bytes = Bytes::from(bytes);
        let (format, version) = take_first_line(&mut bytes).ok_or_else(|| {
            Problem::new(format!("{name} is damaged: its first line is not `{SESSION_MAGIC}FORMAT VERSION`"))
        })?;
        if format > FORMAT {
            return Err(Problem::new(format!(
                "{name} has session format {format}, but this version of Trial reads formats up to {FORMAT}"
            ))
            .help(format!("use Trial {version} or later")));
        }
        let mut file = SessionFile { version, clusters: Vec::new() };
        loop {
            let position = size - bytes.len();
            let damaged = |what: String| {
                Problem::new(format!("{name} is damaged: the entry at byte {position} {what}")).help(format!(
                    "to replay up to that entry, use a copy of the file's first {position} bytes"
                ))
            };
            match Entry::decode(&mut bytes, format).map_err(damaged)? {
                Some((at, entry)) => file.add(at, entry).map_err(|what| damaged(what.to_owned()))?,
                None if file.clusters.is_empty() => {
                    return Err(Problem::new(format!(
                        "the recording {name} is incomplete: it has no cluster configuration"
                    )));
                }
                None => return Ok(file),
            }
        }
    }

    fn add(&mut self, at: Time, entry: Entry) -> Result<(), &'static str> {
        let running = self.clusters.last_mut().filter(|cluster| cluster.ending == Ending::Cut);
        let Some(Recorded { journal, checkpoints, ending }) = running else {
            let Entry::Setup(setup) = entry else { return Err("belongs to no cluster") };
            let journal = Journal { setup: *setup, inputs: Vec::new(), end: Time::ZERO };
            self.clusters.push(Recorded { journal, checkpoints: Vec::new(), ending: Ending::Cut });
            return Ok(());
        };
        match entry {
            Entry::Setup(_) => return Err("starts a cluster before the previous one has ended"),
            _ if at < journal.end => return Err("is earlier than the previous entry"),
            _ if at > LATEST => return Err("is more than 100 years after the start"),
            Entry::Input(input) => journal.inputs.push((at, input)),
            Entry::Checkpoint(hashes) => {
                checkpoints.push(Checkpoint { at, inputs: journal.inputs.len(), hashes })
            }
            Entry::End(hashes) => *ending = Ending::Complete(hashes),
            Entry::Limit => *ending = Ending::Limit,
        }
        journal.end = at;
        Ok(())
    }
}

/// Takes the first line from `bytes`, and returns its format number and version.
fn take_first_line(bytes: &mut Bytes) -> Option<(u32, String)> {
    let line = bytes.split_to(bytes.iter().take(100).position(|byte| *byte == b'\n')? + 1);
    let (format, version) =
        std::str::from_utf8(&line).ok()?.strip_prefix(SESSION_MAGIC)?.trim_end().split_once(' ')?;
    Some((format.parse().ok().filter(|format| *format > 0)?, version.to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cut_that_an_older_session_has_posted_gets_a_proxy() {
        let read = |json: &str, format| {
            let mut bytes = Vec::new();
            let steps = Steps::Written(json.to_owned());
            Entry::Input(Input::Steps { id: 1, steps }).encode(Time::ZERO, &mut bytes);
            match Entry::decode(&mut bytes.into(), format) {
                Ok(Some((_, Entry::Input(Input::Steps { steps, .. })))) => steps.text().into_owned(),
                _ => panic!("the entry has steps"),
            }
        };
        let cut = r#"[{"cut": {"from": "broker-0", "to": "broker-1"}, "allow_no_effect": true}]"#;
        for format in 1..=6 {
            let converted = read(cut, format);
            assert!(
                converted.contains(r#""proxy":true"#) && converted.contains("allow_no_effect"),
                "{converted}"
            );
            for unchanged in [r#"[{"kill": "broker-0"}]"#, r#"[{"cut": 5}]"#] {
                assert_eq!(read(unchanged, format), unchanged);
            }
        }
        assert_eq!(read(cut, FORMAT), cut);
    }
}
