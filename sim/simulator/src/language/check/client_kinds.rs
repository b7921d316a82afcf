//! Decides whether an entry of `cluster.clients` is a producer or a consumer.
//!
//! The names `producer-1` and `consumer-1` say so. For any other name, a key that only one kind has decides, and
//! otherwise the word `producer` or `consumer` in the name.

use crate::language::grammar::cluster::ClientSpec;
use crate::language::grammar::words::role::is_node_name;
use crate::language::syntax::problem::Problem;
use kafka::config::{ConfigKind, Definition};

/// The words that refer to other nodes, or to all nodes of one kind.
const RESERVED: [&str; 8] =
    ["zookeeper", "operator", "controller", "brokers", "controllers", "clients", "consumers", "producers"];

impl ClientKind {
    /// Returns the kind of a client in `cluster.clients`, or `None` if the entry is invalid.
    pub fn of_client(name: &str, spec: &ClientSpec) -> Option<ClientKind> {
        kind_of_client(name, spec).ok()
    }
}

/// Checks the name of a client, other than `producer-1` or `consumer-1`.
pub(crate) fn check_client_name(name: &str) -> Result<(), Problem> {
    let is_numbered = name.split_once('-').is_some_and(|(kind, number)| {
        matches!(kind, "broker" | "controller")
            || matches!(kind, "producer" | "consumer") && number.bytes().all(|byte| byte.is_ascii_digit())
    });
    if is_numbered || RESERVED.contains(&name) || !is_node_name(name) {
        return Err(Problem::new(format!("`{name}` is not a valid client name")).help(
            "expected `producer-1`, `consumer-1`, or a name of up to 40 lower-case letters, digits, `-` and `_` that \
             no other node has, such as `billing-app`",
        ));
    }
    Ok(())
}

/// Checks the name of an application of a Rust test. The names of its clients begin with it.
pub fn check_application_name(name: &str) -> Result<(), Problem> {
    const LONGEST: usize = 24;
    if name.len() > LONGEST
        || check_client_name(name).is_err()
        || check_client_name(&format!("{name}-consumer")).is_err()
    {
        return Err(Problem::new(format!("`{name}` is not a valid name for an application")).help(format!(
            "expected up to {LONGEST} lower-case letters, digits, `-` and `_` that do not name a node, such as `billing`"
        )));
    }
    Ok(())
}

pub(super) fn kind_of_client(name: &str, spec: &ClientSpec) -> Result<ClientKind, Problem> {
    if let Some(kind) = ClientKind::of(name) {
        return Ok(kind);
    }
    check_client_name(name)?;
    let has_own_setting = |kind, other| {
        let mut names = spec.settings.names();
        names.any(|name| Definition::find(kind, name).is_some() && Definition::find(other, name).is_none())
    };
    let has_application = *spec != ClientSpec { settings: spec.settings.clone(), ..ClientSpec::default() };
    let by_keys = (
        has_own_setting(ConfigKind::Producer, ConfigKind::Consumer),
        has_own_setting(ConfigKind::Consumer, ConfigKind::Producer) || has_application,
    );
    let by_name = (name.contains("producer"), name.contains("consumer"));
    match if by_keys == (false, false) { by_name } else { by_keys } {
        (true, false) => Ok(ClientKind::Producer),
        (false, true) => Ok(ClientKind::Consumer),
        _ if by_keys == (true, true) => {
            Err(Problem::new(format!("`{name}` has settings of both a producer and a consumer"))
                .help("give an application that reads and writes two entries in `clients`"))
        }
        _ => Err(Problem::new(format!("`{name}` could be a producer or a consumer")).help(
            "give it a setting that only one kind has, such as `acks` or `group.id`, or put `producer` or \
             `consumer` in its name",
        )),
    }
}

/// Whether a client is a producer or a consumer.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum ClientKind {
    /// A client that the scenario file names `producer-N`: a Kafka producer.
    Producer,
    /// A client that the scenario file names `consumer-N`: a Kafka consumer.
    Consumer,
}

impl ClientKind {
    /// Returns the kind of this client's settings.
    pub fn config_kind(self) -> ConfigKind {
        match self {
            ClientKind::Producer => ConfigKind::Producer,
            ClientKind::Consumer => ConfigKind::Consumer,
        }
    }

    /// Returns the kind of client for a name such as `producer-1` or `consumer-2`. `None` if the name is invalid.
    pub fn of(name: &str) -> Option<ClientKind> {
        let number = |prefix: &str| {
            name.strip_prefix(prefix).is_some_and(|number| {
                (1..=4).contains(&number.len())
                    && number.bytes().all(|byte| byte.is_ascii_digit())
                    && !number.starts_with('0')
            })
        };
        match (number("producer-"), number("consumer-")) {
            (true, _) => Some(ClientKind::Producer),
            (_, true) => Some(ClientKind::Consumer),
            _ => None,
        }
    }
}
