//! Reads the operations of a recording.

use super::facts::NOTHING;
use super::operation::{Done, Operation};
use super::reader::{At, setting};
use super::{operation_transactions, read_answers};
use kafka::collections::SortedSet;
use kafka::config::ProducerConfig;
use kafka::era::Era;
use kafka::ids::{Topic, TopicPartition};
use kafka::time::Micros;
use serde_json::Value;
use simulator::language::syntax::problem::{Found, Problem};
use std::cell::RefCell;

/// The names of the operations that a recording file can contain, such as `kill`. Each name is paired with the extra
/// JSON keys that this operation accepts. The keys in [`ALWAYS`] are accepted by every operation.
const VERBS: &[(&str, &[&str])] = &[
    ("create_topic", &[]),
    ("delete_topic", &[]),
    ("produce", &[]),
    ("kill", &[]),
    ("shutdown", &["exit"]),
    ("restart", &["at_once"]),
    ("pause", &[]),
    ("resume", &[]),
    ("wipe_and_format", &[]),
    ("wait_ms", &[]),
    ("set", &[]),
    ("elect_preferred", &[]),
    ("elect_unclean", &[]),
    ("add_voter", &[]),
    ("remove_voter", &[]),
    ("delete_znode", &[]),
    ("offsets_for_leader_epoch", &["answers"]),
    ("reassign", &["to", "replicas"]),
    ("list_reassignments", &[]),
    ("read_all", &["values", "endOffset", "error"]),
    ("directories", &[]),
    ("metadata_log_ends", &[]),
    ("settings_of", &["by_broker"]),
    ("join", &["group", "topic"]),
    ("leave", &["diary"]),
    ("describe_group", &["offsets"]),
];

/// The JSON keys that any operation in a recording file may have: its result, its duration and a free-text comment.
const ALWAYS: &[&str] = &["told", "after_ms", "took_ms", "note"];

/// The exit code (128 + 15) of a Kafka process that shut down cleanly after SIGTERM.
const SIGTERM: i64 = 143;

/// Parses the operations in one recording of a real cluster. Holds the cluster's Kafka releases and node ids, and the
/// state that carries over from one operation to the next.
pub(super) struct Reader<'a> {
    pub era: &'a Era,
    pub client_era: &'a Era,
    pub brokers: &'a [i32],
    pub controllers: &'a [i32],
    /// The group id of the most recently parsed `join` operation. A `describe_group` operation in a recording has no
    /// group id of its own, and refers to this group.
    pub group: RefCell<String>,
    /// The names of the producers created so far.
    pub producers: RefCell<SortedSet<String>>,
    /// The results of asynchronous producer calls, kept until the next step of the recording file is parsed. On the
    /// real cluster, each call started in one step and returned in the next.
    pub late: RefCell<Vec<Done>>,
}

impl Reader<'_> {
    /// Parses one operation from a recording file.
    pub fn operation(&self, at: &At<'_>) -> Result<Done, Found> {
        let entries = at.entries()?;
        let all = || VERBS.iter().chain(operation_transactions::VERBS);
        let verb = entries.iter().find_map(|(key, _)| all().find(|(verb, _)| verb == key));
        let Some((verb, beside)) = verb else {
            let names: Vec<&str> = all().map(|(verb, _)| *verb).collect();
            let Some((key, _)) = entries.first() else {
                return Err(at.bad(
                    "an operation in a recording must have a JSON key that gives its type, such as `kill`",
                ));
            };
            let problem = Problem::new(format!("there is no operation `{key}`")).label("unknown");
            return Err((at.path.name(key), problem.near_or_list(key, names)));
        };
        let known: Vec<&str> =
            std::iter::once(*verb).chain(beside.iter().copied()).chain(ALWAYS.iter().copied()).collect();
        at.only(&known)?;
        let of = at.need(verb)?;
        let operation = self.read(verb, &of, at)?;
        let mut told = read_answers::recorded(&operation, &of, at)?;
        if told.is_none() && operation.is_tool() && self.controllers.is_empty() {
            // Recordings of ZooKeeper clusters store the result of an admin operation only if it failed, so treat a
            // missing result as success. The exception is a preferred leader election: if its result is missing, no
            // result is compared.
            told = (!matches!(operation, Operation::ElectPreferred(_))).then(|| NOTHING.to_owned());
        }
        let took = at.get("took_ms").or_else(|| at.get("after_ms"));
        let took = Micros::from_millis(took.map_or(Ok(0), |took| took.integer())?.clamp(0, 3_600_000));
        let mut done = Done { operation, told, took, path: at.path.clone() };
        self.defer_result(&mut done);
        Ok(done)
    }

    fn read(&self, verb: &str, of: &At<'_>, at: &At<'_>) -> Result<Operation, Found> {
        Ok(match verb {
            "create_topic" => self.create_topic(of)?,
            "delete_topic" => Operation::DeleteTopic(Topic::new(of.text()?)),
            "produce" => self.produce(of, at)?,
            "kill" => Operation::Kill(self.known(of)?),
            "shutdown" => match at.get("exit").map(|code| code.integer()).transpose()? {
                None | Some(0 | SIGTERM) => Operation::Shutdown(self.known(of)?),
                // The recorded exit code is not that of a clean shutdown. The real process did not shut down in time
                // and was killed, so replay the shutdown as a kill.
                Some(_) => Operation::Kill(self.known(of)?),
            },
            "pause" => Operation::Pause(self.known(of)?),
            "resume" => Operation::Resume(self.known(of)?),
            "wipe_and_format" => Operation::WipeAndFormat(self.known(of)?),
            "wait_ms" => {
                let millis = Some(of.integer()?).filter(|millis| (0..=3_600_000).contains(millis));
                let invalid = || of.bad("expected a wait time of 0 to 3600000 milliseconds (one hour)");
                Operation::Wait(Micros::from_millis(millis.ok_or_else(invalid)?))
            }
            "restart" => self.restart(of, at)?,
            "set" => self.set(of)?,
            "elect_preferred" => Operation::ElectPreferred(partitions(of)?),
            "elect_unclean" => Operation::ElectUnclean(partitions(of)?),
            "add_voter" => Operation::AddVoter(self.controller(of)?),
            "remove_voter" => Operation::RemoveVoter(self.controller(of)?),
            "delete_znode" => Operation::DeleteZnode(of.text()?.to_owned()),
            "offsets_for_leader_epoch" => {
                let asked = at.need("answers")?.each(|one| one.need("askedEpoch")?.id())?;
                Operation::EpochEnds(of.partition()?, asked)
            }
            "reassign" => self.reassign(of, at)?,
            "list_reassignments" => Operation::ListReassignments,
            "read_all" => Operation::ReadAll(of.partition()?, at.get("endOffset").is_some()),
            "directories" => Operation::Directories,
            "metadata_log_ends" => Operation::MetadataLogEnds,
            "settings_of" => Operation::SettingsOf(Topic::new(of.text()?)),
            "join" => {
                let group = at.need("group")?.text()?.to_owned();
                self.group.replace(group.clone());
                let topic = Topic::new(at.need("topic")?.text()?);
                Operation::Join { member: of.text()?.to_owned(), group, topic }
            }
            "leave" => Operation::Leave(of.text()?.to_owned()),
            "describe_group" => Operation::DescribeGroup(self.group.borrow().clone()),
            other => Operation::Transaction(self.transaction(other, of, at)?),
        })
    }

    /// Reads node ids, and checks that each is a broker or controller of the recorded real cluster.
    pub(super) fn known(&self, at: &At<'_>) -> Result<Vec<i32>, Found> {
        let nodes = at.nodes()?;
        match nodes.iter().find(|id| !self.brokers.contains(id) && !self.controllers.contains(id)) {
            Some(id) => Err(at.bad(format!("there is no broker {id} in this recording"))),
            None => Ok(nodes),
        }
    }

    fn controller(&self, at: &At<'_>) -> Result<i32, Found> {
        let id = at.node()?;
        match self.controllers.contains(&id) {
            true => Ok(id),
            false => Err(at.bad(format!("there is no controller {id} in this recording"))),
        }
    }

    /// Checks that a replica assignment in a recording names only existing brokers. KRaft recordings are not checked:
    /// only with ZooKeeper does the admin tool write the assignment itself.
    pub(super) fn all_known(&self, brokers: &[i32], at: &At<'_>) -> Result<(), Found> {
        match brokers.iter().find(|id| !self.brokers.contains(id) && self.controllers.is_empty()) {
            Some(id) => Err(at.bad(format!("there is no broker {id} in this recording"))),
            None => Ok(()),
        }
    }

    /// Parses a `produce` operation in a recording file. The operation's JSON object holds the partition, the record
    /// values and the producer's settings.
    fn produce(&self, of: &At<'_>, beside: &At<'_>) -> Result<Operation, Found> {
        const NO_SETTINGS: &[&str] = &["to", "values", "told", "fresh", "after_ms", "note"];
        let to = of.need("to")?.partition()?;
        let values = of.need("values")?.texts()?;
        let fresh = of.get("fresh").or_else(|| beside.get("fresh")).map(|yes| yes.yes_or_no()).transpose()?;
        // In a recording of a KRaft cluster, every `produce` operation that created a new producer has the JSON key
        // `fresh`. If the key is missing, the operation reused an existing producer.
        let fresh = fresh.or_else(|| (!self.controllers.is_empty()).then_some(false));
        let mut settings = Vec::new();
        for (name, value) in of.entries()? {
            if !NO_SETTINGS.contains(&name) && !value.value.is_null() {
                settings.push((name.to_owned(), value.setting()?));
            }
        }
        // Kafka rejects a `delivery.timeout.ms` below `request.timeout.ms`, whose default is 30 s. So if only a shorter
        // delivery timeout is set, use it as the request timeout too. The script that recorded the real cluster did the
        // same.
        let given =
            |name: &str| settings.iter().find(|(known, _)| known == name).map(|(_, value)| value.clone());
        let delivery =
            given("delivery.timeout.ms").filter(|text| text.parse().is_ok_and(|millis: u64| millis < 30_000));
        if let (Some(delivery), None) = (delivery, given("request.timeout.ms")) {
            settings.push(("request.timeout.ms".to_owned(), delivery));
        }
        ProducerConfig::new(self.client_era, &settings).map_err(|error| setting(&error, &of.path))?;
        Ok(Operation::Produce { to, settings, values, fresh })
    }

    fn restart(&self, of: &At<'_>, beside: &At<'_>) -> Result<Operation, Found> {
        let (who, at_once) = match of.value {
            Value::Object(_) => {
                of.only(&["broker", "node", "at_once"])?;
                (of.get("broker").map_or_else(|| of.need("node"), Ok)?, of.get("at_once"))
            }
            _ => (of.clone(), beside.get("at_once")),
        };
        let at_once = at_once.map_or(Ok(false), |yes| yes.yes_or_no())?;
        Ok(Operation::Restart { brokers: self.known(&who)?, at_once })
    }
}

fn partitions(at: &At<'_>) -> Result<Vec<TopicPartition>, Found> {
    at.one_or_many()?.iter().map(At::partition).collect()
}
