//! Reads how the parts of a system are reached: their `port`, their `names`, and the ports that they `publish`.

use super::node::Node;
use crate::formats::host_names::is_in_host_name;
use crate::formats::properties::Place;
use crate::gateway::is_virtual_port_of_cluster;
use crate::harness::plan::names::{KAFKA, PartNames, Target};
use crate::harness::plan::system::System;
use crate::host::Clock;
use kafka::collections::SortedSet;
use simulator::base::part_name::PartName;
use simulator::language::syntax::problem::Problem;

/// The most names and published ports of one entry.
const MOST_ITEMS: usize = 100;

/// The most bytes of a host name in DNS.
const LONGEST_NAME: usize = 253;

#[derive(Default)]
pub(super) struct Ports {
    names: PartNames,
    /// The `port` of each entry, in their order.
    declared: Vec<(u16, PartName)>,
    /// The ports that must not be the cluster's, with their lines.
    on_loopback: Vec<(u16, Place)>,
    /// The first line that has an effect only in virtual time.
    first_of_virtual_time: Option<Place>,
}

pub(super) fn host_name(node: Node<'_>) -> Result<String, Problem> {
    let name = node.text()?;
    if name.is_empty()
        || name.len() > LONGEST_NAME
        || !name.chars().all(is_in_host_name)
        || name == "localhost"
    {
        return Err(
            node.problem("expected a host name of letters, digits, `.`, `-` and `_`, other than localhost")
        );
    }
    Ok(name.to_owned())
}

fn port_in(text: &str, node: Node<'_>) -> Result<u16, Problem> {
    let port = text.parse().ok().filter(|port| *port > 0);
    port.ok_or_else(|| node.problem("expected PORT or OUTER:INNER, with ports from 1 to 65535"))
}

/// Returns whether a text has an address such as `kafka:9092` with this host.
fn has_address_of(host: &str, text: &str) -> bool {
    text.match_indices(&format!("{host}:")).any(|(start, found)| {
        !text[..start].ends_with(is_in_host_name)
            && text[start + found.len()..].starts_with(|letter: char| letter.is_ascii_digit())
    })
}

impl Ports {
    fn items<'a>(&mut self, entry: Node<'a>, key: &str) -> Result<Vec<Node<'a>>, Problem> {
        let items = Vec::from_iter(entry.items(key));
        if items.len() > MOST_ITEMS {
            return Err(entry.at(key).problem(format!("`{key}` has more than {MOST_ITEMS} items")));
        }
        if let Some(first) = items.first() {
            self.first_of_virtual_time.get_or_insert_with(|| first.yaml.place.clone());
        }
        Ok(items)
    }

    fn check_free(&self, name: &str, node: Node<'_>) -> Result<(), Problem> {
        if self.names.is_of_part(name) || self.names.of_kafka.iter().any(|own| own.eq_ignore_ascii_case(name))
        {
            return Err(node.problem(format!("`{name}` is already a name of Kafka or of another entry")));
        }
        Ok(())
    }

    fn read_names(&mut self, entry: Node<'_>) -> Result<Vec<String>, Problem> {
        let mut names = Vec::new();
        for node in self.items(entry, "names")? {
            let name = host_name(node)?;
            self.check_free(&name, node)?;
            names.push(name);
        }
        Ok(names)
    }

    /// `target_of` gets the inner port.
    fn read_published(&mut self, entry: Node<'_>, target_of: impl Fn(u16) -> Target) -> Result<(), Problem> {
        for node in self.items(entry, "publish")? {
            let text = node.text()?;
            let (outer, inner) = text.split_once(':').unwrap_or((text, text));
            let outer = port_in(outer, node)?;
            let target = target_of(port_in(inner, node)?);
            if self.names.published.insert(outer, target).is_some() {
                return Err(node.problem(format!("the port {outer} is already published")));
            }
            if target != Target::Kafka {
                self.on_loopback.push((outer, node.yaml.place.clone()));
            }
        }
        Ok(())
    }

    /// Reads the key `kafka`.
    pub fn add_kafka(&mut self, entry: Node<'_>) -> Result<(), Problem> {
        self.names.of_kafka = self.read_names(entry)?;
        self.read_published(entry, |_| Target::Kafka)
    }

    /// Adds a server, a stub, a registry or a service.
    pub fn add_part(&mut self, name: PartName, port: Option<u16>, entry: Node<'_>) -> Result<(), Problem> {
        let mut names = self.read_names(entry)?;
        // The name of an entry gives way to any other use of it.
        if name.text() != "localhost" && self.check_free(name.text(), entry).is_ok() {
            names.insert(0, name.to_string());
        }
        if entry.has("hostname") {
            let own = host_name(entry.at("hostname"))?;
            if !names.contains(&own) && self.check_free(&own, entry).is_ok() {
                names.push(own);
            }
        }
        self.names.of_parts.push((name, names));
        self.read_published(entry, |inner| Target::Part(name, inner))?;
        let Some(port) = port else { return Ok(()) };
        let node = entry.at("port");
        if let Some((_, other)) = self.declared.iter().find(|(own, _)| *own == port) {
            let problem = node.problem(format!("the port {port} is already that of `{other}`"));
            if entry.context.clock == Clock::Real {
                return Err(problem);
            }
            if !entry.has("image") && !entry.has("publish") {
                return Err(problem.help(format!("to reach it only as {name}:{port}, add `publish: []`")));
            }
        }
        self.declared.push((port, name));
        if !entry.has("image") {
            self.on_loopback.push((port, node.yaml.place.clone()));
        }
        Ok(())
    }

    /// Returns the names. A port that nothing publishes leads to the first entry that has it.
    pub fn names(&self) -> PartNames {
        let mut names = self.names.clone();
        for (port, part) in &self.declared {
            names.published.entry(*port).or_insert(Target::Part(*part, *port));
        }
        names
    }

    /// # Errors
    /// If a port of `localhost` is one that the cluster has in virtual time.
    pub fn check_against_cluster(&self, brokers: usize) -> Result<(), Problem> {
        let Some((port, place)) =
            self.on_loopback.iter().find(|(port, _)| is_virtual_port_of_cluster(*port, brokers))
        else {
            return Ok(());
        };
        Err(place
            .problem(format!("the port {port} is one of the cluster's"))
            .help("choose another; Trial provides Kafka itself"))
    }

    /// Returns what does not work in real time.
    pub fn warnings_in_real_time(&self, system: &System) -> Vec<String> {
        let mut warnings = Vec::new();
        if let Some(place) = &self.first_of_virtual_time {
            warnings.push(format!("warning: {place}: `names` and `publish` have no effect in real time"));
        }
        let of_parts = self.names.of_parts.iter().flat_map(|(_, names)| names);
        let hosts = Vec::from_iter(of_parts.chain(&self.names.of_kafka).map(String::as_str).chain([KAFKA]));
        let variables = system.scripts().flat_map(|script| &script.environment);
        let with_names = variables.filter(|(_, value)| hosts.iter().any(|host| has_address_of(host, value)));
        let with_names = Vec::from_iter(SortedSet::from_iter(with_names.map(|(name, _)| name.as_str())));
        if !with_names.is_empty() {
            warnings.push(format!(
                "warning: in real time, the names of Kafka and of the entries do not resolve, so write {{bootstrap}} or \
                 127.0.0.1 in {}",
                with_names.join(", ")
            ));
        }
        warnings
    }
}
