//! The id and the roles of each node in the user's files, and the KRaft quorum that the files name.

use super::import::{is_placeholder, rejected};
use super::notes::{Notes, joined};
use super::options::ControlPlane;
use super::sources::found::{Node, Origin};
use crate::formats::properties::{Place, Property};
use kafka::collections::{SortedMap, SortedSet};
use simulator::language::syntax::problem::Problem;

const VOTERS: &str = "controller.quorum.voters";
const BOOTSTRAP: &str = "controller.quorum.bootstrap.servers";

/// What a node is, according to its own settings.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum Roles {
    /// The settings have neither `process.roles` nor `zookeeper.connect`. The node is taken for a broker.
    NotStated,
    ZooKeeperBroker,
    Broker,
    Controller,
    Combined,
}

/// A node with its id and its roles.
pub(super) struct DescribedNode<'a> {
    pub node: &'a Node,
    /// `None` if the id is generated or a placeholder, or if the file has none.
    pub id: Option<i32>,
    pub roles: Roles,
}

/// The KRaft quorum, as the nodes' settings name it.
pub(super) enum Quorum {
    NotStated,
    /// The ids in `controller.quorum.voters`.
    Static(SortedSet<i32>, Place),
    /// The number of addresses in `controller.quorum.bootstrap.servers`.
    Dynamic(usize, Place),
}

/// The nodes in the user's files.
pub(super) struct Servers<'a> {
    pub all: Vec<DescribedNode<'a>>,
    pub quorum: Quorum,
}

/// Returns a setting of a node, unless its value is a placeholder.
fn literal<'a>(node: &'a Node, name: &str, notes: &mut Notes) -> Option<&'a Property> {
    let property = node.get(name)?;
    if is_placeholder(&property.value) {
        note_placeholder(property, notes);
        return None;
    }
    Some(property)
}

fn note_placeholder(property: &Property, notes: &mut Notes) {
    notes.at(
        &property.place,
        format!("{} is not used, because its value is a placeholder", property.written_name()),
    );
}

fn entries(list: &str) -> impl Iterator<Item = &str> {
    list.split(',').map(str::trim).filter(|entry| !entry.is_empty())
}

fn id(node: &Node, notes: &mut Notes) -> Result<Option<i32>, Problem> {
    let mut found = None;
    for property in ["node.id", "broker.id"].into_iter().filter_map(|name| literal(node, name, notes)) {
        let id: i32 = property.value.parse().map_err(|_| rejected(property, "Kafka", "a whole number"))?;
        // With -1, ZooKeeper generates the id.
        if id >= 0 && found.replace(id).is_some_and(|other| other != id) {
            return Err(rejected(property, "Kafka", "the same value as `node.id`"));
        }
    }
    Ok(found)
}

fn roles(node: &Node, notes: &mut Notes) -> Result<Roles, Problem> {
    let Some(property) = literal(node, "process.roles", notes) else {
        return Ok(if node.get("zookeeper.connect").is_some() {
            Roles::ZooKeeperBroker
        } else {
            Roles::NotStated
        });
    };
    match Vec::from_iter(SortedSet::from_iter(entries(&property.value)))[..] {
        ["broker"] => Ok(Roles::Broker),
        ["controller"] => Ok(Roles::Controller),
        ["broker", "controller"] => Ok(Roles::Combined),
        _ => Err(rejected(property, "Kafka", "`broker`, `controller` or `broker,controller`")),
    }
}

/// Returns the ids in a list of voters, or `None` if a placeholder hides one. A placeholder for a host does not.
fn voters(property: &Property, notes: &mut Notes) -> Result<Option<SortedSet<i32>>, Problem> {
    let mut ids = SortedSet::new();
    for entry in entries(&property.value) {
        match entry.split_once('@').and_then(|(id, _)| id.parse().ok()).filter(|id| *id >= 0) {
            Some(id) if ids.insert(id) => {}
            Some(id) => return Err(property.place.problem(format!("the voter {id} is listed twice"))),
            None if is_placeholder(&property.value) => {
                note_placeholder(property, notes);
                return Ok(None);
            }
            None => return Err(rejected(property, "Kafka", "a list such as 1@a:9093,2@b:9093,3@c:9093")),
        }
    }
    if ids.len() < property.value.split(',').count() {
        notes.at(&property.place, format!("an empty entry of {} is skipped", property.written_name()));
    }
    Ok(Some(ids).filter(|ids| !ids.is_empty()))
}

fn quorum(servers: &[DescribedNode<'_>], notes: &mut Notes) -> Result<Quorum, Problem> {
    let mut quorum = Quorum::NotStated;
    for property in servers.iter().filter_map(|server| server.node.get(VOTERS)) {
        match (voters(property, notes)?, &quorum) {
            (Some(ids), Quorum::Static(first, place)) if ids != *first => {
                let what =
                    format!("the voters are {}, but at {place} they are {}", joined(ids), joined(first));
                return Err(property.place.problem(what).help("give the files of one cluster"));
            }
            (Some(ids), Quorum::NotStated) => quorum = Quorum::Static(ids, property.place.clone()),
            _ => {}
        }
    }
    if !matches!(quorum, Quorum::NotStated) {
        return Ok(quorum);
    }
    let mut longest = 0;
    for property in servers.iter().filter_map(|server| server.node.get(BOOTSTRAP)) {
        // A placeholder without a port after it can stand for any number of addresses.
        let has_port =
            |entry: &str| entry.rsplit_once(':').is_some_and(|(_, port)| port.parse::<u16>().is_ok());
        let count = entries(&property.value).count();
        if is_placeholder(&property.value) && !entries(&property.value).all(has_port) {
            note_placeholder(property, notes);
        } else if count > longest {
            (longest, quorum) = (count, Quorum::Dynamic(count, property.place.clone()));
        }
    }
    Ok(quorum)
}

impl<'a> Servers<'a> {
    /// Identifies the nodes, and checks that they can form one cluster.
    pub fn of(nodes: &'a [Node], notes: &mut Notes) -> Result<Servers<'a>, Problem> {
        let identify = |node| Ok(DescribedNode { node, id: id(node, notes)?, roles: roles(node, notes)? });
        let mut all: Vec<DescribedNode<'a>> = nodes.iter().map(identify).collect::<Result<_, Problem>>()?;
        let quorum = quorum(&all, notes)?;
        if let Quorum::Static(voters, place) = &quorum {
            for server in &mut all {
                let Some(id) = server.id else { continue };
                let what = match (server.roles, voters.contains(&id)) {
                    (Roles::NotStated, true) => {
                        notes.at(
                            place,
                            format!("node {id} is a voter, so it is taken for a broker and controller"),
                        );
                        server.roles = Roles::Combined;
                        continue;
                    }
                    (Roles::Broker | Roles::ZooKeeperBroker, true) => {
                        "is a voter, but its roles lack `controller`"
                    }
                    (Roles::Controller | Roles::Combined, false) => {
                        "is a controller, but not among these voters"
                    }
                    _ => continue,
                };
                return Err(place.problem(format!("node {id} ({}) {what}", server.node.place)));
            }
        }
        let servers = Servers { all, quorum };
        servers.check_ids()?;
        servers.note_several_ensembles(notes);
        Ok(servers)
    }

    fn check_ids(&self) -> Result<(), Problem> {
        let mut places = SortedMap::new();
        for DescribedNode { node, id, roles } in &self.all {
            let given = node.get("node.id").or(node.get("broker.id"));
            if let Some((id, given)) = id.zip(given)
                && let Some(first) = places.insert(id, &given.place)
            {
                let problem =
                    given.place.problem(format!("the id {id} already belongs to the node at {first}"));
                return Err(problem.help(match first.file == given.place.file && *first != given.place {
                    true => "each node needs its own id; of a file with several clusters, give a copy with only one",
                    false => "each node needs its own id, and each file must be given only once",
                }));
            }
            // Several files could also be the parts of one broker's configuration.
            let has_other_file = || self.brokers().any(|other| other.node.place.file != node.place.file);
            if given.is_none()
                && node.origin != Origin::Pod
                && *roles != Roles::Controller
                && has_other_file()
            {
                return Err(node
                    .place
                    .problem("this broker has no `node.id` and no `broker.id`")
                    .help("each of several --server-properties files must say which broker it belongs to"));
            }
        }
        Ok(())
    }

    fn note_several_ensembles(&self, notes: &mut Notes) {
        let mut all =
            self.with(Roles::ZooKeeperBroker).filter_map(|server| server.node.get("zookeeper.connect"));
        let Some(first) = all.next() else { return };
        let hosts = SortedSet::from_iter(entries(&first.value));
        if let Some(other) = all.find(|other| SortedSet::from_iter(entries(&other.value)) != hosts) {
            let note = format!(
                "zookeeper.connect differs from {}, but the brokers are taken for one cluster",
                first.place
            );
            notes.at(&other.place, note);
        }
    }

    pub fn with(&self, roles: Roles) -> impl Iterator<Item = &DescribedNode<'a>> {
        self.all.iter().filter(move |server| server.roles == roles)
    }

    pub fn brokers(&self) -> impl Iterator<Item = &DescribedNode<'a>> {
        self.all.iter().filter(|server| server.roles != Roles::Controller)
    }

    /// Returns the ids of a static quorum.
    pub fn voters(&self) -> SortedSet<i32> {
        if let Quorum::Static(ids, _) = &self.quorum { ids.clone() } else { SortedSet::new() }
    }

    /// Returns the control plane of the files, with a line that shows it.
    ///
    /// # Errors
    /// If the files mix control planes in a way that Trial does not simulate.
    pub fn control_plane(&self) -> Result<Option<(ControlPlane, Place)>, Problem> {
        let first = |roles, setting| {
            Some(self.with(roles).next()?.node)
                .map(|it: &Node| it.get(setting).map_or(&it.place, |it| &it.place).clone())
        };
        let zookeeper = first(Roles::ZooKeeperBroker, "zookeeper.connect");
        let [combined, controller, broker] =
            [Roles::Combined, Roles::Controller, Roles::Broker].map(|roles| first(roles, "process.roles"));
        let help = "choose the cluster to simulate with --control-plane";
        if let Some((zookeeper, kraft)) =
            zookeeper.as_ref().zip(combined.iter().chain(&controller).chain(&broker).next())
        {
            let what = format!(
                "this broker uses ZooKeeper, but the node at {kraft} uses KRaft. Trial does not simulate a migration"
            );
            return Err(zookeeper.problem(what).help(help));
        }
        if let Some((combined, controller)) = combined.as_ref().zip(controller.as_ref()) {
            let what = format!(
                "Trial does not simulate a quorum of both separate controllers and combined nodes ({combined})"
            );
            return Err(controller.problem(what).help(help));
        }
        let of_quorum = match &self.quorum {
            Quorum::Static(_, place) | Quorum::Dynamic(_, place) => Some(place.clone()),
            Quorum::NotStated => None,
        };
        let all = [
            (ControlPlane::Zookeeper, zookeeper),
            (ControlPlane::Combined, combined),
            (ControlPlane::Kraft, controller.or(broker).or(of_quorum)),
        ];
        Ok(all.into_iter().find_map(|(control_plane, place)| Some((control_plane, place?))))
    }
}
