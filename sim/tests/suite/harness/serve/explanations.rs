//! Checks each sentence that explains a stall or a crash loop against a second account: the raw entries of the saved
//! session, read as `docs/internals/sessions.md` describes them.

use super::services::{saved_session, tested};
use bytes::{Buf, Bytes};
use kafka::messages::ApiKey;
use regex_lite::{Captures, Regex};
use std::collections::BTreeSet;

/// An explanation has its times to a tenth of a second.
const ROUNDING: f64 = 0.101;

struct Request {
    at: f64,
    api: &'static str,
    broker: u64,
    frame: Bytes,
}

struct Session {
    requests: Vec<Request>,
    /// The time and the JSON of each event of the service.
    events: Vec<(f64, String)>,
}

impl Session {
    fn read(path: &str) -> Session {
        let file = Bytes::from(std::fs::read(path).unwrap());
        let mut rest = file.slice(1 + file.iter().position(|byte| *byte == b'\n').unwrap()..);
        let mut session = Session { requests: Vec::new(), events: Vec::new() };
        while rest.has_remaining() {
            let kind = rest.get_u8();
            let at = rest.get_u64() as f64 / 1e6;
            let length = rest.get_u32() as usize;
            rest.advance(8);
            let mut body = rest.split_to(length);
            if kind == b'I' {
                session.events.push((at, String::from_utf8(body.into()).unwrap()));
            } else if kind == b'F' {
                body.advance(8);
                let broker = body.get_u64();
                let api = ApiKey::ALL.iter().find(|api| api.key() == body.clone().get_i16()).unwrap().name();
                session.requests.push(Request { at, api, broker, frame: body });
            }
        }
        session
    }

    fn near(&self, at: f64, api: &str) -> Vec<&Request> {
        self.requests.iter().filter(|one| one.api == api && (one.at - at).abs() < ROUNDING).collect()
    }

    /// Returns the APIs of the requests that are between two times, however those were rounded.
    fn surely_between(&self, from: f64, until: f64) -> Vec<&str> {
        let inside = self.requests.iter().filter(|one| from + ROUNDING < one.at && one.at < until - ROUNDING);
        inside.map(|one| one.api).collect()
    }

    fn has_event(&self, at: f64, name: &str) -> bool {
        self.events.iter().any(|(own, json)| (own - at).abs() < ROUNDING && json.contains(name))
    }

    /// The test service's Fetch request ends with its offset and a size.
    fn has_fetch(&self, at: f64, offset: &str) -> bool {
        let offset_of = |fetch: &Request| fetch.frame.slice(fetch.frame.len() - 12..).get_i64();
        self.near(at, "Fetch").into_iter().any(|fetch| offset_of(fetch).to_string() == offset)
    }

    fn has_request(&self, at: f64, api: &str, broker: &str) -> bool {
        self.near(at, api).iter().any(|one| one.broker.to_string() == broker)
    }
}

fn number(text: &str) -> f64 {
    text.parse().unwrap()
}

/// The pattern of a sentence, and whether the session confirms it at a time.
type Claim = (&'static str, fn(&Session, f64, &Captures<'_>) -> bool);

const CLAIMS: [Claim; 12] = [
    (r"^sends JoinGroup to broker-0, and gets its response after (\S+) s", |session, at, found| {
        session.has_request(at, "JoinGroup", "0")
            && session.has_request(at + number(&found[1]), "SyncGroup", "0")
    }),
    (r"^fetches orders-0, offsets? (\d+)", |session, at, found| session.has_fetch(at, &found[1])),
    (r"^is the last to be assigned orders-0 in the group billing before (\S+) s$", |session, at, found| {
        session.has_request(at, "SyncGroup", "0")
            && !session.surely_between(at, number(&found[1])).contains(&"SyncGroup")
    }),
    (
        r"^fetches orders-0 for the last time before (\S+) s, at offset (\d+) from broker-0$",
        |session, at, found| {
            session.has_fetch(at, &found[2])
                && !session.surely_between(at, number(&found[1])).contains(&"Fetch")
        },
    ),
    (r"^still fetches orders-0, at offset (\d+) from broker-0$", |session, at, found| {
        session.has_fetch(at, &found[1])
    }),
    (r"^sends (\w+) to broker-(\d), and gets no response in (\S+) s", |session, at, found| {
        // The test service sends nothing while it waits.
        session.has_request(at, &found[1], &found[2])
            && session.surely_between(at, at + number(&found[3]).min(6.0)).is_empty()
    }),
    (
        r"^sends (\w+) to broker-(\d), and gets [^;]*; until (\S+) s, it sends Kafka nothing else",
        |session, at, found| {
            let is_routine = |api: &&str| ["Fetch", "FindCoordinator"].contains(api);
            session.has_request(at, &found[1], &found[2])
                && session.surely_between(at, number(&found[3])).iter().all(is_routine)
        },
    ),
    (r"^has sent (\w+) (\d+) times since (\S+) s", |session, at, found| {
        let count =
            |from, until| session.surely_between(from, until).iter().filter(|api| **api == &found[1]).count();
        let since = number(&found[3]);
        (count(since, at)..=count(since - 2.0 * ROUNDING, at + 2.0 * ROUNDING))
            .contains(&found[2].parse().unwrap())
    }),
    (r"^(?:starts, and )?sends no request to Kafka until (\S+) s$", |session, at, found| {
        session.surely_between(at, number(&found[1])).is_empty()
    }),
    (r"^tries to connect to broker-0, and is refused", |session, at, _| session.has_event(at, "refused")),
    (r"^EXITS with code (\d+)$", |session, at, found| {
        session.has_event(at, "exits") && session.has_event(at, &found[1])
    }),
    // An instance is restarted a second after its end.
    (r"^is KILLED", |session, at, _| session.surely_between(at, at + 1.0).is_empty()),
];

#[test]
fn each_sentence_about_a_waiting_instance_is_confirmed_by_its_session() {
    let runs = [
        ("joins-and-sleeps", r#", {"run_for": "5s"}"#),
        ("sleeps", ""),
        ("storms-later", ""),
        ("stops-fetching", r#", {"run_for": "500ms"}, {"kill_instance": {}}"#),
        ("gets-stuck", r#", {"run_for": "2s"}, {"kill": "broker-0"}, {"run_for": "4s"}"#),
        ("impatient", r#", {"hold": {"api": "Produce", "from": "clients"}}, {"run_for": "60s"}"#),
    ];
    let line = Regex::new(r"(?m)^ +([\d.]+) s +instance 1 (.*)$").unwrap();
    let mut seen = BTreeSet::new();
    for (mode, faults) in runs {
        let folder = tempfile::tempdir().unwrap();
        let ran = tested(
            folder.path(),
            (mode, "at-least-once"),
            faults,
            &["--no-shrink", "--fail-on", "delay=20s"],
        );
        ran.has(1, &[]);
        let session = Session::read(&saved_session(folder.path()));
        for event in line.captures_iter(&ran.output) {
            let sentence = &event[2];
            let matching = |(index, (pattern, holds)): (usize, &Claim)| {
                let found = Regex::new(pattern).unwrap().captures(sentence)?;
                Some((index, holds(&session, number(&event[1]), &found)))
            };
            let Some((index, holds)) = CLAIMS.iter().enumerate().find_map(matching) else {
                panic!("no claim checks `{sentence}`: {}", ran.output)
            };
            assert!(holds, "`{sentence}` is untrue: {}", ran.output);
            seen.insert(index);
        }
    }
    for (index, (pattern, _)) in CLAIMS.iter().enumerate() {
        assert!(seen.contains(&index), "no run has the sentence {pattern}; {seen:?}");
    }
}
