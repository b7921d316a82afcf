//! Sends generated frames and faults to sessions in this process. No input may cause a panic, a hang or a large
//! allocation.
//!
//! A seed determines one session: its release, its cluster and its inputs. `TRIAL_FRAMES=10000000` runs as many
//! sessions as that number of frames needs, and `TRIAL_SEED=7` repeats one. With `--nocapture`, the test prints its
//! progress and what the requests have reached, and the story of a single seed.

mod logins;

use super::session::Session;
use super::{Snapshot, state};
use crate::gateway::authentication::{Checked, Gate, Users};
use crate::harness::backend::{Input, ListError, Output, Stepped, Steps};
use crate::harness::checks::SessionVerdict;
use crate::harness::plan::Setup;
use crate::harness::processes::Supervision;
use crate::input::parse::parse;
use crate::library::seeds;
use kafka::config::{self, ConfigKind};
use kafka::era::{Era, RELEASES};
use kafka::ids::BrokerId;
use kafka::messages::sasl_authenticate::Progress;
use kafka::security::Mechanism;
use kafka::time::{Micros, Time, Timestamp};
use kafka::wire::fuzzing::{Frame, Generator, Random, TOPICS, USERS};
use mimalloc::MiMalloc;
use serde_json::json;
use simulator::history::accounts::external::{FailOn, RecordId};
use simulator::language::syntax::source::Source;
use std::alloc::{GlobalAlloc, Layout};
use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::panic::{self, AssertUnwindSafe};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::sync::{Arc, Mutex};
use std::time::Duration;

/// The number of frames in one session.
const FRAMES: u64 = 2000;
/// The number of sessions, unless the environment selects others.
const SESSIONS: u64 = 12;
/// The most connections that are open at the same time.
const CONNECTIONS: usize = 24;
/// The largest allocation that a session may make. The largest decompressed batch has half of this size.
const LARGEST_ALLOCATION: usize = 128 << 20;
/// The real time after which a session counts as hung.
const LONGEST_SESSION: Duration = Duration::from_secs(120);
/// The date at which each session starts, in milliseconds since 1970.
const START_MILLIS: i64 = 1_800_000_000_000;

thread_local! {
    /// The size of the largest allocation of this thread.
    static LARGEST: Cell<usize> = const { Cell::new(0) };
    /// The source location and the message of this thread's last panic.
    static PANIC: Cell<Option<(String, String)>> = const { Cell::new(None) };
}

/// An allocator that records the largest allocation of each thread.
struct Measuring;

#[global_allocator]
static ALLOCATOR: Measuring = Measuring;

// SAFETY: both methods pass their arguments on to another allocator.
#[allow(unsafe_code, reason = "an allocator cannot be written without it")]
unsafe impl GlobalAlloc for Measuring {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        if layout.size() >= 1 << 20 {
            LARGEST.set(LARGEST.get().max(layout.size()));
        }
        unsafe { MiMalloc.alloc(layout) }
    }

    unsafe fn dealloc(&self, pointer: *mut u8, layout: Layout) {
        unsafe { MiMalloc.dealloc(pointer, layout) }
    }
}

/// The results of all sessions so far.
#[derive(Default)]
struct Results {
    frames: u64,
    /// The frames that were refused before they reached a broker.
    refused: u64,
    step_lists: u64,
    /// The mechanisms with which a client has logged in.
    logins: BTreeSet<Mechanism>,
    /// The number of responses of each API, by their first error code.
    responses: BTreeMap<&'static str, BTreeMap<i16, u64>>,
    /// For each violated property, the seeds of the sessions that violated it. Faults and settings can cause
    /// violations.
    violations: BTreeMap<String, Vec<u64>>,
    /// The first report and the seeds of each location of a panic.
    panics: BTreeMap<String, (String, Vec<u64>)>,
}

impl Results {
    fn counts(&self) -> String {
        let answered: u64 = self.responses.values().flat_map(BTreeMap::values).sum();
        let succeeded: u64 = self.responses.values().filter_map(|codes| codes.get(&0)).sum();
        format!(
            "{} frames, {} sent to a broker, {answered} answered, {succeeded} without an error; {} lists of steps; \
             {} distinct panics",
            self.frames,
            self.frames - self.refused,
            self.step_lists,
            self.panics.len()
        )
    }
}

/// The latest inputs of the running session, for the report of a failure.
#[derive(Default)]
struct History {
    frames: VecDeque<Frame>,
    steps: Vec<String>,
}

impl History {
    fn describe(&self) -> String {
        let frames: Vec<String> = self.frames.iter().map(Frame::describe).collect();
        format!("  steps: {}\n  last frames:\n    {}", self.steps.join(" "), frames.join("\n    "))
    }
}

struct Fuzzer<'a> {
    random: Random,
    generator: Generator,
    brokers: usize,
    frames_left: u64,
    /// The broker and the unanswered frames of each open connection.
    connections: BTreeMap<u64, (BrokerId, VecDeque<Frame>)>,
    gate: Gate<'a>,
    /// The connections that are logging in, each with the frame that it then sends. `None` without SASL.
    logins: Option<BTreeMap<u64, (logins::Client, Frame)>>,
    /// Whether the fuzzer's last input was a request frame, and no virtual time has passed since.
    has_just_sent: bool,
    is_memory_full: bool,
    results: &'a mut Results,
    history: &'a Mutex<History>,
}

impl Fuzzer<'_> {
    fn frame(&mut self, now: Time) -> Next {
        let date = Timestamp(START_MILLIS + now.millis() as i64);
        let is_idle = |connection: &u64| self.connections[connection].1.is_empty();
        if let Some(connection) = self.logins.iter().flat_map(BTreeMap::keys).copied().find(is_idle) {
            let (mut client, first) = self.logins.as_mut().unwrap().remove(&connection).unwrap();
            let Some(frame) = client.next(&mut self.random, &mut self.generator, date) else {
                return self.send(connection, first);
            };
            self.logins.as_mut().unwrap().insert(connection, (client, first));
            return self.send(connection, frame);
        }
        let frame = self.generator.frame(date);
        let broker = frame.broker;
        // The server reads `client.id` only from a connection's first frame, so the fuzzer sometimes opens a new one.
        let reuses = !self.random.one_in(30);
        let pipelines = self.random.one_in(30);
        let is_usable = |to: BrokerId, is_idle: bool| reuses && to == broker && (is_idle || pipelines);
        let is_logging_in =
            |known: &u64| self.logins.as_ref().is_some_and(|logins| logins.contains_key(known)) && !pipelines;
        let usable = self
            .connections
            .iter()
            .find(|(known, (to, frames))| is_usable(*to, frames.is_empty()) && !is_logging_in(known));
        let is_new = usable.is_none();
        let connection = usable.map_or(FRAMES - self.frames_left, |(known, _)| *known);
        self.connections.entry(connection).or_insert((broker, VecDeque::new()));
        // A connection sometimes sends its requests without a login, or logs in again.
        match &mut self.logins {
            Some(logins) if is_new != self.random.one_in(40) && !logins.contains_key(&connection) => {
                logins.insert(connection, (logins::Client::new(&mut self.random), frame));
                self.frame(now)
            }
            _ => self.send(connection, frame),
        }
    }

    fn send(&mut self, connection: u64, frame: Frame) -> Next {
        let mut history = self.history.lock().unwrap();
        history.frames.push_front(frame.clone());
        history.frames.truncate(3);
        self.frames_left -= 1;
        self.results.frames += 1;
        self.has_just_sent = true;
        let (broker, unanswered) = self.connections.get_mut(&connection).unwrap();
        let input = self.gate.on_frame(connection, frame.bytes.clone()).map(|checked| match checked {
            Checked::Frame(frame) => Input::Frame { connection, broker: *broker, frame },
            Checked::Login(login) => Input::Login { connection, broker: *broker, login },
        });
        unanswered.push_back(frame);
        Next::Input(input.unwrap_or_else(|_| self.close(connection)))
    }

    fn close(&mut self, connection: u64) -> Input {
        self.connections.remove(&connection);
        self.logins.iter_mut().for_each(|logins| _ = logins.remove(&connection));
        self.gate.close(connection);
        Input::Closed { connection }
    }

    /// Returns a list of steps that injects a fault and ends it, or skips time.
    fn steps(&mut self) -> Input {
        let [broker, other] = [(); 2].map(|()| format!("broker-{}", self.random.below(self.brokers)));
        let wait = json!({ "run_for": self.random.pick(&["10ms", "200ms", "1s"]) });
        let skip = json!({ "skip": self.random.pick(&["1s", "7s", "20s", "40s"]) });
        let between = if self.random.one_in(3) { skip.clone() } else { wait };
        let link = json!({ "from": broker, "to": if broker == other { "clients" } else { other.as_str() } });
        let api = self.random.pick(&["Produce", "Fetch", "JoinGroup", "OffsetCommit", "Metadata"]);
        let steps = match self.random.below(10) {
            0 => json!([{ "kill": broker }, between, { "restart": broker }, { "skip": "10s" }]),
            1 => json!([{ "power_off": broker }, between, { "restart": broker }, { "skip": "10s" }]),
            2 => json!([{ "shutdown": broker }, { "skip": "7s" }, { "restart": broker }, { "skip": "7s" }]),
            3 => json!([{ "pause": broker }, between, { "resume": broker }]),
            4 => json!([{ "cut": link }, between, { "heal": link }]),
            5 => json!([{ "drop": { "api": api, "to": broker, "response": true, "count": 1 } }]),
            6 => json!([{ "skip": { "for": "35s", "expire": "clients" } }]),
            7 if self.logins.is_some() => {
                let user = self.random.pick(&USERS);
                json!([{ "invalidate_password": user }, { "expire_user_sessions": user, "allow_no_effect": true }, between, { "restore_password": user }])
            }
            _ => json!([skip]),
        };
        self.results.step_lists += 1;
        self.history.lock().unwrap().steps.push(steps.to_string());
        Input::Steps { id: self.results.step_lists, steps: Steps::Written(steps.to_string()) }
    }
}

/// What the fuzzer does next with its session.
enum Next {
    RunTo(Time),
    Input(Input),
    Inspect,
    End,
}

impl Fuzzer<'_> {
    fn next(&mut self, now: Time) -> Next {
        assert!(LARGEST.get() <= LARGEST_ALLOCATION, "an allocation of {} bytes", LARGEST.get());
        if std::mem::take(&mut self.has_just_sent) && !self.random.one_in(5) {
            return Next::RunTo(now + Micros(self.random.pick(&[1, 300, 2000, 2000, 5000, 30_000])));
        }
        if self.frames_left == 0 {
            return Next::End;
        }
        if self.connections.len() > CONNECTIONS || (!self.connections.is_empty() && self.random.one_in(100)) {
            let connection = self.random.pick(&self.connections.keys().copied().collect::<Vec<_>>());
            return Next::Input(self.close(connection));
        }
        if self.random.one_in(if self.is_memory_full { 30 } else { 2000 }) {
            self.is_memory_full = !self.is_memory_full;
            return Next::Input(Input::MemoryFull(self.is_memory_full));
        }
        Next::Input(match self.random.below(1000) {
            0 => return Next::Inspect,
            1 => Input::Report {
                json: json!({ "acknowledged": ["", "a"], "processed": ["", ""] }).to_string(),
            },
            2..5 => self.steps(),
            _ => return self.frame(now),
        })
    }

    fn output(&mut self, output: Output) {
        match output {
            Output::Response { connection, pieces } => {
                let (_, frames) = self.connections.get_mut(&connection).expect("the connection is open");
                let frame = frames.pop_front().expect("a response belongs to a frame");
                let code = self.generator.on_response(&frame, &pieces);
                *self.results.responses.entry(frame.api.name()).or_default().entry(code).or_default() += 1;
            }
            Output::Close { connection, refusal } => {
                self.results.refused += u64::from(refusal.is_some() && self.has_just_sent);
                self.close(connection);
            }
            Output::Login { connection, outcome } => {
                self.connections.get_mut(&connection).expect("the connection is open").1.pop_front();
                let code = outcome.as_ref().map_or_else(|error| error.code.code(), |_| 0);
                *self.results.responses.entry("SaslAuthenticate").or_default().entry(code).or_default() += 1;
                let is_complete = matches!(outcome, Ok(Progress::LoggedIn(_)));
                let response = self.gate.on_outcome(connection, outcome).unwrap_or_default().concat();
                if let Some((client, _)) = self.logins.as_mut().and_then(|logins| logins.get_mut(&connection))
                {
                    client.on_response(&response);
                    self.results.logins.extend(is_complete.then_some(client.mechanism));
                }
            }
            Output::StepsDone { outcome: Err(ListError::Invalid(problem)), .. } => {
                panic!("the generated steps are invalid: {}", problem.what);
            }
            _ => {}
        }
    }

    fn run(&mut self, setup: &Setup) -> Snapshot {
        let ready = setup.validate().unwrap();
        let mut session = Session::start(setup, &ready, &|_| (), &|_, _| ()).unwrap();
        let mut supervision = Supervision::start(None, &mut session);
        loop {
            while let Some(output) = session.next_output() {
                self.output(output);
            }
            match self.next(session.now()) {
                Next::RunTo(time) => supervision.advance(&mut session, time),
                Next::Input(input) => supervision.apply(&mut session, input),
                Next::Inspect => {
                    assert!(state::of(session.world()).is_object());
                    verdict(&session.snapshot());
                }
                Next::End => return session.finish(),
            }
        }
    }
}

/// Writes the story of a session, and returns its verdict as JSON.
fn verdict(snapshot: &Snapshot) -> serde_json::Value {
    assert!(!super::story::story(snapshot, false).is_empty());
    serde_json::to_value(SessionVerdict::of(&snapshot.history())).unwrap()
}

/// Chooses a release and a cluster. Half of the sessions use one of the newest releases, and a third have SASL and
/// ACLs.
fn setup(random: &mut Random, seed: u64) -> Setup {
    let releases = if seed.is_multiple_of(2) { RELEASES } else { &RELEASES[RELEASES.len() - 12..] };
    let era = Era::of(random.pick(releases));
    let brokers = random.pick(&[1, 3]);
    let mut cluster = json!({ "brokers": brokers, "topics": { TOPICS[0]: { "partitions": 2, "replication-factor": brokers } } });
    if era.has_quorum() && (!era.has_zookeeper() || !random.one_in(3)) {
        cluster["controller"] = json!("kraft");
        cluster["controllers"] = random.pick(&[json!(1), json!(1), json!("combined")]);
    }
    let scenario = json!({
        "format": 3, "title": "Generated frames", "cluster": cluster, "steps": [],
        "verdicts": { era.to_string(): "holds" },
    });
    let settings = [
        ("num.partitions", 2),
        ("default.replication.factor", brokers),
        ("offsets.topic.num.partitions", 2),
        ("offsets.topic.replication.factor", brokers),
        ("transaction.state.log.num.partitions", 2),
        ("transaction.state.log.replication.factor", brokers),
        ("transaction.state.log.min.isr", 1),
        ("group.initial.rebalance.delay.ms", 10),
        ("log.retention.check.interval.ms", 5000),
    ];
    let known =
        settings.iter().filter(|(name, _)| config::default_of(ConfigKind::Broker, &era, name).is_some());
    let mut set = Vec::from_iter(known.map(|(name, value)| (name.to_string(), value.to_string())));
    let has_sasl = seed % 3 == 1;
    let of_sasl = [
        ("authorizer.class.name", "kafka.security.authorizer.AclAuthorizer"),
        ("super.users", &format!("User:{}", USERS[0])),
        ("allow.everyone.if.no.acl.found", random.pick(&["true", "true", "false"])),
        ("sasl.enabled.mechanisms", "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER"),
        ("connections.max.reauth.ms", random.pick(&["0", "3000"])),
    ]
    .map(|(name, value)| (name.to_owned(), value.to_owned()));
    let is_known = |name: &str| {
        !name.starts_with("connections") || config::default_of(ConfigKind::Broker, &era, name).is_some()
    };
    set.extend(of_sasl.into_iter().filter(|(name, _)| has_sasl && is_known(name)));
    Setup {
        scenario: parse(Source::of("generated frames", &scenario.to_string())).unwrap(),
        set,
        users: USERS.iter().filter(|_| has_sasl).map(|user| (*user).into()).collect(),
        has_tls: false,
        era,
        seed,
        start_millis: START_MILLIS,
        addresses: (0..brokers).map(|id| (BrokerId(id), ("localhost".into(), 9092))).collect(),
        record_id: random.pick(&[None, Some(RecordId::Key), Some(RecordId::Header("id".to_owned()))]),
        resets: (seed % 3) as u32,
        fail_on: [FailOn::Duplicated].into(),
    }
}

fn run_session(seed: u64, prints_story: bool, results: &mut Results, history: &Mutex<History>) {
    let mut random = Random::new(seed);
    let setup = setup(&mut random, seed);
    let brokers: Vec<BrokerId> = setup.addresses.keys().copied().collect();
    *history.lock().unwrap() = History::default();
    LARGEST.set(0);
    let users = Vec::from_iter(setup.users.iter().map(|user| format!("{user}:{}", logins::PASSWORD)));
    let users = Users::read(&users, None).unwrap();
    let mut fuzzer = Fuzzer {
        gate: Gate::new(&users),
        logins: setup.protocol().has_sasl.then(BTreeMap::new),
        brokers: brokers.len(),
        generator: Generator::new(random.bits(), setup.era.clone(), brokers),
        random,
        frames_left: FRAMES,
        connections: BTreeMap::new(),
        has_just_sent: false,
        is_memory_full: false,
        results,
        history,
    };
    let run = || {
        let snapshot = fuzzer.run(&setup);
        if prints_story {
            eprintln!("Kafka {}\n{}", setup.era, super::story::story(&snapshot, false));
        }
        verdict(&snapshot)
    };
    let Ok(verdict) = panic::catch_unwind(AssertUnwindSafe(run)) else {
        let (location, message) = PANIC.take().expect("the hook has seen the panic");
        let report = format!("{message:.600}\n  Kafka {}\n{}", setup.era, history.lock().unwrap().describe());
        eprintln!("TRIAL_SEED={seed} {report}");
        return results.panics.entry(location).or_insert((report, Vec::new())).1.push(seed);
    };
    for (property, _) in
        verdict["properties"].as_object().unwrap().iter().filter(|(_, word)| *word == "violated")
    {
        results.violations.entry(property.clone()).or_default().push(seed);
    }
}

#[test]
#[allow(clippy::disallowed_methods, reason = "another thread must notice a hang")]
fn generated_frames_cause_no_panic_no_hang_and_no_large_allocation() {
    let frames =
        std::env::var("TRIAL_FRAMES").ok().map(|text| text.parse::<u64>().expect("TRIAL_FRAMES is a number"));
    let sessions = frames.map_or(SESSIONS, |frames| frames.div_ceil(FRAMES).max(1));
    let chosen = seeds::asked().unwrap();
    let is_default = chosen.is_none();
    let is_single = chosen.as_ref().is_some_and(|seeds| seeds.start() == seeds.end());
    let previous = panic::take_hook();
    panic::set_hook(Box::new(move |panic| {
        let location = panic.location().map(ToString::to_string).unwrap_or_default();
        PANIC.set(Some((location, panic.to_string())));
        previous(panic);
    }));
    let history = Arc::new(Mutex::default());
    let (started, progress) = mpsc::channel();
    let shared = Arc::clone(&history);
    let worker = std::thread::spawn(move || {
        let mut results = Results::default();
        for seed in chosen.unwrap_or(0..=sessions - 1) {
            started.send(seed).unwrap();
            run_session(seed, is_single, &mut results, &shared);
            if seed % 100 == 99 {
                eprintln!("after seed {seed}: {}", results.counts());
            }
        }
        results
    });
    let mut seed = 0;
    loop {
        match progress.recv_timeout(LONGEST_SESSION) {
            Ok(next) => seed = next,
            Err(RecvTimeoutError::Disconnected) => break,
            Err(RecvTimeoutError::Timeout) => {
                panic!("TRIAL_SEED={seed} hangs\n{}", history.lock().unwrap().describe())
            }
        }
    }
    let results = worker.join().unwrap();
    for (api, codes) in &results.responses {
        eprintln!("{api}, responses by error code: {codes:?}");
    }
    for (property, seeds) in &results.violations {
        eprintln!(
            "{property} is violated in {} sessions, with seeds such as {:?}",
            seeds.len(),
            &seeds[..seeds.len().min(5)]
        );
    }
    eprintln!("{}", results.counts());
    let describe = |(report, seeds): &(String, Vec<u64>)| {
        format!("TRIAL_SEED={} ({} sessions) {report}\n", seeds[0], seeds.len())
    };
    assert!(results.panics.is_empty(), "\n{}", results.panics.values().map(describe).collect::<String>());
    assert!(
        !is_default || results.logins.len() == Mechanism::ALL.len(),
        "logins only with {:?}",
        results.logins
    );
    for api in ["Produce", "Fetch", "SyncGroup", "OffsetCommit", "TxnOffsetCommit", "EndTxn", "CreateAcls"] {
        assert!(!is_default || results.responses[api].contains_key(&0), "no {api} request has succeeded");
    }
}
