//! Gives each part of a system a port on loopback, and rewrites the addresses by which a service knew that part.

use super::containers::Port;
use regex_lite::{Captures, Regex};
use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::sync::LazyLock;

const LOOPBACK: &str = "127.0.0.1";
const LOCAL_HOSTS: [&str; 3] = ["localhost", LOOPBACK, "host.docker.internal"];

/// The port of the first broker in virtual time, and the ports that the cluster may have there.
const KAFKA_PORT: u16 = 9092;
const PORTS_OF_CLUSTER: RangeInclusive<u16> = 9091..=9099;

/// Parts of the names of variables that have a host without a port.
const HOST_WORDS: [&str; 5] = ["HOST", "SERVER", "ADDR", "ENDPOINT", "BROKER"];

/// How the clients of a part have addressed it.
pub(super) struct Known {
    /// `None` for Kafka.
    pub part: Option<String>,
    pub hosts: Vec<String>,
    /// Its ports, the main one first.
    pub ports: Vec<Port>,
}

#[derive(Default)]
pub(super) struct Addresses {
    /// Each known part, with its port in the system.
    parts: Vec<(Known, u16)>,
}

/// A value in which the addresses are those of the system.
#[derive(Default)]
pub(super) struct Rewritten {
    pub value: String,
    pub has_kafka: bool,
    /// The other parts that it names.
    pub parts: BTreeSet<String>,
    /// The port of a part that is named without one, if that is not the port which it had.
    pub new_port: Option<u16>,
    /// A host that is no part of the system, and is not on this machine.
    pub foreign_host: Option<String>,
}

/// Returns whether the name of a variable or a property says that it has the addresses of Kafka's brokers.
fn names_brokers(name: &str) -> bool {
    let is_of_kafka = name.contains("KAFKA") && !name.contains("REGISTRY") && !name.contains("CONNECT");
    name.contains("BOOTSTRAP")
        || is_of_kafka && ["BROKER", "SERVER", "HOSTS"].iter().any(|word| name.contains(word))
}

impl Addresses {
    pub fn add_kafka(&mut self, known: Known) {
        self.parts.push((known, KAFKA_PORT));
    }

    /// Adds a part, and returns its port. That is `wanted`, unless an earlier part or the cluster has it.
    pub fn add(&mut self, known: Known, wanted: u16) -> u16 {
        // Only root can listen on the lowest ports.
        let first = if wanted < 1024 { wanted + 8000 } else { wanted };
        let is_free =
            |port: &u16| !PORTS_OF_CLUSTER.contains(port) && self.parts.iter().all(|(_, own)| own != port);
        let port = (first..=u16::MAX).chain(1024..first).find(is_free).expect("a system has few parts");
        self.parts.push((known, port));
        port
    }

    fn find(&self, host: &str, port: Option<u16>) -> Option<&(Known, u16)> {
        if !LOCAL_HOSTS.contains(&host) {
            return self.parts.iter().find(|(known, _)| known.hosts.iter().any(|own| own == host));
        }
        let with =
            |has: &dyn Fn(&Port) -> bool| self.parts.iter().find(|(known, _)| known.ports.iter().any(has));
        let port = port?;
        with(&|own| own.published == Some(port)).or_else(|| with(&|own| own.inner == port))
    }

    /// Returns whether some part has this port of the user's machine.
    pub fn has_local(&self, port: u16) -> bool {
        self.find(LOOPBACK, Some(port)).is_some()
    }

    /// Rewrites the value of the variable or the property `name`.
    pub fn rewrite(&self, name: &str, value: &str) -> Rewritten {
        static ADDRESS: LazyLock<Regex> = LazyLock::new(|| {
            let before = r"(://(?:[^/@\s]*@)?|(?i:host|server)=|@(?:tcp\()?)?";
            Regex::new(&format!(r"{before}([A-Za-z0-9][\w.-]*)(?::(\d+)\b)?")).expect("the pattern is valid")
        });
        let name = name.to_ascii_uppercase();
        let mut result = Rewritten::default();
        let is_list_of_addresses = value.split(',').all(|one| {
            one.trim()
                .split_once(':')
                .is_some_and(|(host, port)| !host.contains(['/', '[', '"']) && port.parse::<u16>().is_ok())
        });
        if is_list_of_addresses && names_brokers(&name) {
            return Rewritten { value: "{bootstrap}".to_owned(), has_kafka: true, ..result };
        }
        if name.contains("KAFKA")
            && name.ends_with("PORT")
            && value.parse().is_ok_and(|port| self.is_of_kafka(port))
        {
            return Rewritten { value: KAFKA_PORT.to_string(), has_kafka: true, ..result };
        }
        let is_host_alone = |host: &str| host == value && HOST_WORDS.iter().any(|word| name.contains(word));
        let replaced = ADDRESS.replace_all(value, |found: &Captures<'_>| {
            let before = found.get(1).map_or("", |own| own.as_str());
            let host = &found[2];
            let port = found.get(3).and_then(|port| port.as_str().parse().ok());
            // A word alone, such as `postgres`, is as often a user or a driver as a host.
            if port.is_none() && before.is_empty() && !is_host_alone(host) {
                return found[0].to_owned();
            }
            let Some((known, own_port)) = self.find(host, port) else {
                if before.starts_with("://") && !LOCAL_HOSTS.contains(&host) {
                    result.foreign_host = Some(host.to_owned());
                }
                return found[0].to_owned();
            };
            result.has_kafka |= known.part.is_none();
            result.parts.extend(known.part.clone());
            match port {
                Some(_) if known.part.is_none() && is_list_of_addresses => "{bootstrap}".to_owned(),
                Some(_) if known.part.is_none() => format!("{before}{{bootstrap:first}}"),
                None if !before.starts_with("://") => {
                    let has_moved =
                        known.part.is_some() && known.ports.first().is_some_and(|own| own.inner != *own_port);
                    result.new_port = Some(*own_port).filter(|_| has_moved);
                    format!("{before}{LOOPBACK}")
                }
                _ => format!("{before}{LOOPBACK}:{own_port}"),
            }
        });
        result.value = if replaced.starts_with("{bootstrap}") {
            "{bootstrap}".to_owned()
        } else {
            replaced.into_owned()
        };
        static PORT: LazyLock<Regex> =
            LazyLock::new(|| Regex::new(r"\b((?i:port)=)\d+").expect("the pattern is valid"));
        if let Some(port) = result.new_port.take_if(|_| PORT.is_match(&result.value)) {
            result.value = PORT.replace(&result.value, format!("${{1}}{port}")).into_owned();
        }
        result
    }

    fn is_of_kafka(&self, port: u16) -> bool {
        let has_kafka = self.parts.iter().any(|(known, _)| known.part.is_none());
        // An inner listener, such as that on 29092, is usually not among the ports of its container.
        has_kafka
            && (port % 10_000 == KAFKA_PORT
                || self.find(LOOPBACK, Some(port)).is_some_and(|own| own.0.part.is_none()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_addresses_of_known_parts_are_rewritten() {
        let known = |part: Option<&str>, host: &str, published, inner| Known {
            part: part.map(str::to_owned),
            hosts: vec![host.to_owned()],
            ports: vec![Port { published: Some(published), inner }],
        };
        let mut addresses = Addresses::default();
        addresses.add_kafka(known(None, "broker", 19094, 9094));
        assert_eq!(addresses.add(known(Some("postgres"), "postgres", 5433, 5432), 5432), 5432);
        assert_eq!(addresses.add(known(Some("audit"), "audit", 5434, 5432), 5432), 5433);
        let cases = [
            (
                "URL",
                "postgres://postgres:1234@postgres/postgres",
                "postgres://postgres:1234@127.0.0.1:5432/postgres",
            ),
            ("URL", "jdbc:postgresql://localhost:5434/a?b=c", "jdbc:postgresql://127.0.0.1:5433/a?b=c"),
            ("DSN", "host=postgres user=postgres", "host=127.0.0.1 user=postgres"),
            ("DSN", "app:x@tcp(audit:5432)/a", "app:x@tcp(127.0.0.1:5433)/a"),
            ("DSN", "host=audit port=5432", "host=127.0.0.1 port=5433"),
            ("DB_HOST", "postgres", "127.0.0.1"),
            ("DB_USER", "postgres", "postgres"),
            ("QUEUE", "broker:29092,broker:29093", "{bootstrap}"),
            ("QUEUE", "kafka://localhost:19094", "kafka://{bootstrap:first}"),
            ("spring.kafka.bootstrap-servers", "a.example.com:9092, b:9092", "{bootstrap}"),
            ("KAFKA_HOST", "broker", "127.0.0.1"),
            ("KAFKA_PORT", "29092", "9092"),
            ("AT", "10:30", "10:30"),
            ("API", "https://example.com/postgres", "https://example.com/postgres"),
        ];
        for (name, value, wanted) in cases {
            assert_eq!(addresses.rewrite(name, value).value, wanted, "{name}");
        }
        assert_eq!(
            addresses.rewrite("API", "https://example.com/a").foreign_host.as_deref(),
            Some("example.com")
        );
    }
}
