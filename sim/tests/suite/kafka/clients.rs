//! Compares the simulated clients with Kafka's Java clients in every behaviour that decides whether a record is written
//! or read.
//!
//! Each modelled behaviour has a scenario file in `client_cases/`. The file headers in `src/client`, `src/producer` and
//! `src/consumer` list the features that are left out. Each such feature has a row in [`LEFT_OUT`], which states its
//! effect on records.

use kafka::config::{self, ConfigKind};
use std::path::{Path, PathBuf};
use std::process::Command;

/// How a Java client feature that the simulator omits could affect the records of a run.
enum Effect {
    /// The simulator omits a feature of the Java client, but that feature cannot change whether a record is written or
    /// read. The string explains why not.
    None(&'static str),
    /// Without this Java client feature, the simulated client does the same things slightly earlier or later. That
    /// changes a record's outcome only if the record is close to a timeout. The string describes the time difference,
    /// such as "one round trip per connection".
    Timing(&'static str),
    /// The omitted client feature matters only if the user configures the setting that is named here. Trial then warns
    /// that the setting is not modelled.
    Setting(ConfigKind, &'static str),
    /// The omitted client feature matters only in a situation that cannot occur in the simulator. The string says why
    /// it cannot occur.
    Unreachable(&'static str),
    /// The omitted client feature can change whether or when records are read. The string is a quotation from
    /// `docs/internals/simplifications.md` that documents this effect.
    Documented(&'static str),
}

/// The Java client features that the simulator omits. Each entry has:
/// - the source file, below `src/`, whose header comment lists the feature in its "Left out" paragraph,
/// - a phrase from that paragraph that identifies the feature,
/// - how omitting the feature affects records.
const LEFT_OUT: &[(&str, &str, Effect)] = &[
    ("client/mod.rs", "ApiVersions", Effect::Timing("one round trip per connection")),
    (
        "consumer/share_consumer/mod.rs",
        "cannot be deserialized",
        Effect::Unreachable("simulated applications have no deserializers"),
    ),
    ("consumer/caller/listener.rs", "onPartitionsLost", Effect::None("a lost partition cannot be committed")),
    ("client/mod.rs", "bootstrap connections", Effect::Documented("keep using a bootstrap connection")),
    ("client/network_client/mod.rs", "idle one", Effect::Timing("the time to open one connection")),
    (
        "client/metadata.rs",
        "KIP-526",
        Effect::None("the response contains more topics, and the same leaders"),
    ),
    ("client/metadata.rs", "KIP-951", Effect::Timing("a client reaches an unknown broker one refresh later")),
    (
        "client/metadata.rs",
        "does not need",
        Effect::Timing("the client refreshes as soon as it needs the leader"),
    ),
    (
        "common/topic_pattern.rs",
        "exclude.internal.topics",
        Effect::Setting(ConfigKind::Consumer, "exclude.internal.topics"),
    ),
    (
        "common/topic_pattern.rs",
        "regular expression features",
        Effect::Unreachable("such a pattern is refused"),
    ),
    (
        "client/fetch_session.rs",
        "KAFKA-7109",
        Effect::None("a fetch without a session returns the same records"),
    ),
    ("client/fetch_session.rs", "KAFKA-8052", Effect::Timing("one fetch is repeated in a new session")),
    ("producer/open_batch.rs", "KAFKA-3995", Effect::Documented("compression ratio")),
    ("producer/open_batch.rs", "KAFKA-9700", Effect::Documented("compression ratio")),
    (
        "producer/partitioner.rs",
        "availability",
        Effect::Setting(ConfigKind::Producer, "partitioner.availability.timeout.ms"),
    ),
    (
        "producer/partitioner.rs",
        "order of their numbers",
        Effect::None("the same partitions get records, under other numbers"),
    ),
    (
        "producer/drain_order.rs",
        "order of their names",
        Effect::Timing("which batch waits for the next request"),
    ),
    (
        "producer/transaction_manager/mod.rs",
        "KIP-939",
        Effect::Setting(ConfigKind::Producer, "transaction.two.phase.commit.enable"),
    ),
    (
        "producer/transaction_manager/mod.rs",
        "connection",
        Effect::Timing("a request does not queue behind Produce requests"),
    ),
    (
        "producer/transaction_manager/calls.rs",
        "plain KafkaException",
        Effect::None("the call fails with another class"),
    ),
    (
        "producer/transaction_manager/errors.rs",
        "plain KafkaException",
        Effect::None("the batch fails with another class"),
    ),
    (
        "producer/transaction_manager/errors.rs",
        "CommitFailedException",
        Effect::None("the call fails with another class"),
    ),
    (
        "producer/transaction_manager/requests.rs",
        "only once",
        Effect::Timing("a new coordinator is found one back-off later"),
    ),
    ("consumer/mod.rs", "max.poll.records", Effect::None("such a consumer processes records at once")),
    ("consumer/assignor/sticky.rs", "logged", Effect::None("log messages do not affect behaviour")),
    (
        "consumer/commits.rs",
        "offsets that the application chooses",
        Effect::Unreachable("the calls of a Rust test have no argument for them"),
    ),
    (
        "consumer/member/mod.rs",
        "separate blocking call",
        Effect::None("the same requests are sent in the same order"),
    ),
    ("consumer/member/consumer_protocol.rs", "races", Effect::Documented("Races between the polling thread")),
    ("consumer/member/consumer_protocol.rs", "CloseOptions", Effect::Unreachable("`close` has no options")),
    (
        "consumer/member/consumer_protocol.rs",
        "outside of `poll`",
        Effect::Documented("A new assignment waits for the consumer's next poll"),
    ),
    (
        "consumer/member/consumer_protocol.rs",
        "first attempt",
        Effect::Documented("does not send a `commitSync` that has already timed out"),
    ),
    ("consumer/membership/mod.rs", "KAFKA-9823", Effect::Documented("KAFKA-9823")),
    ("consumer/poll.rs", "timers", Effect::Timing("a heartbeat is sent up to retry.backoff.ms sooner")),
    ("consumer/protocol.rs", "user data", Effect::Unreachable("only Kafka's own assignors exist")),
];

fn repository() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("the package is in its workspace")
}

fn files_below(directory: &Path) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(directory).expect("the directory exists");
    let paths = entries.map(|entry| entry.expect("the entry is readable").path());
    paths.flat_map(|path| if path.is_dir() { files_below(&path) } else { vec![path] }).collect()
}

/// The sentences of the "Left out" paragraph in the header of a source file. A semicolon also ends a sentence.
fn left_out_of(file: &Path) -> Vec<String> {
    let text = std::fs::read_to_string(file).expect("the file is readable");
    let header = text.lines().map_while(|line| line.strip_prefix("//!")).map(str::trim);
    let paragraph =
        header.skip_while(|line| !line.starts_with("Left out:")).take_while(|line| !line.is_empty());
    let paragraph = paragraph.collect::<Vec<_>>().join(" ").replace("; ", ". ");
    paragraph.split(". ").filter(|sentence| !sentence.is_empty()).map(str::to_owned).collect()
}

#[test]
fn every_omission_of_the_clients_has_a_known_effect() {
    let source = repository().join("src");
    let files =
        ["client", "producer", "consumer"].iter().flat_map(|folder| files_below(&source.join(folder)));
    for file in files.chain([source.join("common/topic_pattern.rs")]) {
        let rows = LEFT_OUT.iter().filter(|(name, ..)| source.join(name) == file);
        for sentence in left_out_of(&file) {
            let is_listed = rows.clone().any(|(_, words, _)| sentence.contains(words));
            assert!(is_listed, "{}: model this, or add a row to LEFT_OUT: {sentence}", file.display());
        }
    }
    let fidelity =
        ["docs/concepts/left-out.md", "docs/internals/simplifications.md"].map(crate::pages::read).concat();
    let fidelity = fidelity.split_whitespace().collect::<Vec<_>>().join(" ");
    for (file, words, effect) in LEFT_OUT {
        let is_current = left_out_of(&source.join(file)).iter().any(|sentence| sentence.contains(words));
        assert!(is_current, "{file} no longer leaves out `{words}`");
        match effect {
            Effect::None(why) | Effect::Timing(why) | Effect::Unreachable(why) => {
                assert!(!why.is_empty(), "{file}: `{words}` needs a reason");
            }
            Effect::Setting(kind, name) => assert!(!config::has_an_effect(*kind, name), "{name} is modelled"),
            Effect::Documented(text) => {
                assert!(fidelity.contains(text), "docs/internals/simplifications.md lacks `{text}`")
            }
        }
    }
}

#[test]
fn clients_write_and_read_what_kafkas_clients_do() {
    let mut trial = Command::new(env!("CARGO_BIN_EXE_trial"));
    trial.args(["run", "sim/tests/suite/kafka/client_cases"]).current_dir(repository()).env("NO_COLOR", "1");
    let output = trial.output().expect("trial starts");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&[output.stdout, output.stderr].concat()));
}
