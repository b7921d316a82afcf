//! Which settings of a scenario a real process may get.
//!
//! A scenario can come from anyone, and Kafka's settings can load classes, write files and open connections. So a
//! setting passes only with a number or a boolean as its value, or if it is listed here.

use kafka::config::USER_SETTING;
use simulator::language::syntax::problem::Problem;

/// The settings that the run replaces with directories of its own.
pub(super) const DIRECTORIES: [&str; 2] = ["log.dirs", "log.dir"];

/// The user of a connection without a login.
pub(super) const TRUSTED_USER: &str = kafka::security::ANONYMOUS;

/// A setting with one of these words in its name is refused with any value.
const RESERVED_WORDS: &[&str] = &[
    "class",
    "classes",
    "dir",
    "dirs",
    "host",
    "listener",
    "listeners",
    "location",
    "migration",
    "path",
    "port",
    "providers",
    "remote",
    "reporters",
    "roles",
    "sasl",
    "security",
    "servers",
    "ssl",
    "url",
    "voters",
];

/// The settings whose text is only a name or a choice.
const WITH_TEXT: &[&str] = &[
    "acks",
    "auto.offset.reset",
    "broker.rack",
    "cleanup.policy",
    "client.id",
    "client.rack",
    "compression.type",
    "follower.replication.throttled.replicas",
    "group.consumer.migration.policy",
    "group.coordinator.rebalance.protocols",
    "group.id",
    "group.instance.id",
    "group.protocol",
    "group.remote.assignor",
    "inter.broker.protocol.version",
    "isolation.level",
    "leader.replication.throttled.replicas",
    "log.cleanup.policy",
    "log.message.format.version",
    "log.message.timestamp.type",
    "message.format.version",
    "message.timestamp.type",
    "metadata.recovery.strategy",
    "share.acknowledgement.mode",
    "share.acquire.mode",
    "share.auto.offset.reset",
    "share.isolation.level",
    "super.users",
    "transactional.id",
];

/// The settings that may name classes of Kafka itself, each with the package and those classes.
const WITH_CLASSES: &[(&str, &str, &[&str])] = &[
    (
        "partition.assignment.strategy",
        "org.apache.kafka.clients.consumer.",
        &["RangeAssignor", "RoundRobinAssignor", "StickyAssignor", "CooperativeStickyAssignor"],
    ),
    ("replica.selector.class", "org.apache.kafka.common.replica.", &["RackAwareReplicaSelector"]),
    (
        "authorizer.class.name",
        "",
        &[
            "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "kafka.security.authorizer.AclAuthorizer",
            "kafka.security.auth.SimpleAclAuthorizer",
        ],
    ),
    ("group.consumer.assignors", "", &["uniform", "range"]),
];

/// Returns the value that a real process gets for a setting.
///
/// # Errors
/// If it must not get the setting.
pub(super) fn real_value(name: &str, value: &str) -> Result<String, Problem> {
    // Trial accepts a smaller buffer, so that a few keys can fill it.
    if name == "log.cleaner.dedupe.buffer.size"
        && value.trim().parse().is_ok_and(|bytes: u64| bytes < 1 << 20)
    {
        return Err(Problem::new(format!("real Kafka does not start with a `{name}` below 1 MiB")));
    }
    let refusal = || {
        Problem::new(format!("the setting `{name}` cannot be given to real Kafka"))
            .help("a scenario may not choose classes, files, addresses or security; remove the setting")
    };
    if name == USER_SETTING {
        return real_user(value.trim());
    }
    if WITH_TEXT.contains(&name) {
        return Ok(value.to_owned());
    }
    if let Some((_, package, known)) = WITH_CLASSES.iter().find(|(setting, ..)| *setting == name) {
        let mut classes = Vec::new();
        for item in value.trim_matches(['[', ']']).split(',') {
            let item = item.trim().trim_matches('\'');
            let class = item.strip_prefix(package).unwrap_or(item);
            if !known.contains(&class) {
                return Err(refusal());
            }
            classes.push(format!("{package}{class}"));
        }
        return Ok(classes.join(","));
    }
    let value = value.trim();
    let is_plain =
        value.parse::<f64>().is_ok_and(f64::is_finite) || value.to_lowercase().parse::<bool>().is_ok();
    let is_reserved = !name.ends_with(".ms") && name.split('.').any(|word| RESERVED_WORDS.contains(&word));
    if !is_plain || is_reserved || name == "zookeeper.connect" {
        return Err(refusal());
    }
    Ok(value.to_owned())
}

/// The name becomes a part of `sasl.jaas.config`, which can load classes.
fn real_user(name: &str) -> Result<String, Problem> {
    let is_plain = name.chars().all(|letter| letter.is_ascii_alphanumeric() || "._-@".contains(letter));
    if is_plain && name != TRUSTED_USER {
        return Ok(name.to_owned());
    }
    Err(Problem::new(format!("this value of `{USER_SETTING}` cannot be given to real Kafka"))
        .help(format!("expected a name of letters, digits and . _ - @, other than {TRUSTED_USER}")))
}

/// Returns the value of a setting that [`real_value`] has accepted before the run.
pub(super) fn checked_value(name: &str, value: &str) -> String {
    real_value(name, value).unwrap_or_else(|_| panic!("{name} was checked before the run"))
}

/// Writes a properties file. No name or value can begin a line of its own.
pub(super) fn properties<'a>(settings: impl IntoIterator<Item = (&'a String, &'a String)>) -> String {
    let escaped = |text: &str, also_plain: &str| {
        let mut written = String::new();
        for unit in text.encode_utf16() {
            match char::from_u32(unit.into()) {
                Some(letter) if letter.is_ascii_alphanumeric() || also_plain.contains(letter) => {
                    written.push(letter)
                }
                _ => written += &format!("\\u{unit:04x}"),
            }
        }
        written
    };
    let line = |(name, value): (&String, &String)| {
        format!("{}={}\n", escaped(name, "._-"), escaped(value, "._-,:/@"))
    };
    settings.into_iter().map(line).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_setting_names_a_foreign_class_a_file_or_an_address() {
        for (name, value) in [
            ("metric.reporters", "com.example.Reporter"),
            ("replica.selector.class", "com.example.Selector"),
            ("partition.assignment.strategy", "RangeAssignor,com.example.Assignor"),
            ("kafka.csv.metrics.dir", "7"),
            ("zookeeper.connect", "2130706433"),
            ("config.providers", "file"),
            ("a.future.setting", "NaN"),
            ("sasl.jaas.config", "com.example.Login required;"),
            ("sasl.username", r#"a"; com.example.Login required b="c"#),
            ("sasl.username", "ANONYMOUS"),
        ] {
            assert!(real_value(name, value).is_err(), "{name}");
        }
        assert_eq!(checked_value("sasl.username", " shop-1 "), "shop-1");
        assert_eq!(checked_value("log.dir.failure.timeout.ms", "5"), "5");
        assert_eq!(
            checked_value("partition.assignment.strategy", "RangeAssignor"),
            "org.apache.kafka.clients.consumer.RangeAssignor"
        );
    }

    #[test]
    fn a_value_cannot_add_a_setting() {
        let written = properties([(&"broker.rack".to_owned(), &"a\nport=1\\".to_owned())]);
        assert_eq!(written, "broker.rack=a\\u000aport\\u003d1\\u005c\n");
    }
}
