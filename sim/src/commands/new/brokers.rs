//! Decides which brokers a new scenario has, and gives each its settings and its rack.
//!
//! A broker exists if a file describes it, if it is a voter among combined nodes, or if it holds a replica. The brokers
//! are numbered from 0 in the order of their ids.

use super::import::{Importer, Settings, is_placeholder};
use super::notes::{Notes, joined};
use super::options::Options;
use super::servers::{DescribedNode, Quorum, Roles, Servers};
use super::sources::found::{Input, Origin, Placement};
use crate::formats::properties::Place;
use kafka::collections::SortedSet;
use kafka::config::ConfigKind;
use simulator::base::layout::counted;
use simulator::language::limits::BROKERS;
use simulator::language::syntax::problem::Problem;

const RACK: &str = "broker.rack";
const SELECTOR: &str = "replica.selector.class";
/// The usual number of brokers, of racks and of controllers.
pub(super) const USUAL: usize = 3;
/// The settings whose value a cluster needs at least as many brokers for.
const FACTORS: [&str; 4] = [
    "default.replication.factor",
    "offsets.topic.replication.factor",
    "share.coordinator.state.topic.replication.factor",
    "transaction.state.log.replication.factor",
];

/// A broker of the new scenario.
#[derive(Default)]
pub(super) struct Broker<'a> {
    /// Its id in the user's cluster, if that is known.
    pub id: Option<i32>,
    /// The node that describes it, if any.
    pub server: Option<&'a DescribedNode<'a>>,
    /// The settings in which it differs from other brokers, and its rack.
    pub own: Settings,
}

/// The brokers of the new scenario. The index of a broker is its new id.
pub(super) struct Brokers<'a> {
    pub all: Vec<Broker<'a>>,
    /// The settings that all brokers have.
    pub shared: Settings,
}

/// Removes the settings that are equal in all of `each`, and returns them.
pub(super) fn take_shared(each: &mut [Settings]) -> Settings {
    let mut shared = each.first().cloned().unwrap_or_default();
    shared.retain(|name, value| each.iter().all(|other| other.get(name) == Some(value)));
    each.iter_mut().for_each(|own| own.retain(|name, _| !shared.contains_key(name)));
    shared
}

impl<'a> Brokers<'a> {
    pub fn of(
        options: &Options,
        (input, servers): (&Input, &'a Servers<'a>),
        needs_racks: bool,
        importer: &mut Importer,
    ) -> Result<Brokers<'a>, Problem> {
        let mut all = named(input, servers, &mut importer.notes)?;
        let count = count(options, (input, servers), all.len(), &mut importer.notes)?;
        all.resize_with(count, Broker::default);
        let described = all.iter().filter_map(|broker| broker.server);
        let mut each: Vec<Settings> = described
            .map(|it| {
                let mut properties = it.node.properties.clone();
                // --racks replaces the rack, so its value need not be known.
                properties.retain(|own| {
                    !(options.racks.is_some() && own.name == RACK && is_placeholder(&own.value))
                });
                importer.simulated(&properties, ConfigKind::Broker)
            })
            .collect();
        let racks: Vec<_> =
            each.iter_mut().map(|own| own.remove(RACK).filter(|rack| !rack.is_empty())).collect();
        let shared = take_shared(&mut each);
        let described = all.iter_mut().filter(|broker| broker.server.is_some());
        for ((broker, own), rack) in described.zip(each).zip(racks) {
            broker.own = own;
            broker.own.extend(rack.map(|rack| (RACK.to_owned(), rack)));
        }
        let mut brokers = Brokers { all, shared };
        brokers.note_numbers(&mut importer.notes);
        brokers.complete_racks(options, input, needs_racks, importer);
        Ok(brokers)
    }

    /// Returns the new id of the broker that has this id in the user's cluster.
    pub fn new_id(&self, id: i32) -> Option<usize> {
        self.all.iter().position(|broker| broker.id == Some(id))
    }

    /// Returns the rack of each broker.
    pub fn racks(&self) -> Vec<Option<String>> {
        self.all.iter().map(|broker| broker.own.get(RACK).cloned()).collect()
    }

    fn note_numbers(&self, notes: &mut Notes) {
        let ids: Vec<i32> = self.all.iter().filter_map(|broker| broker.id).collect();
        match ids[..] {
            _ if ids.iter().copied().eq(0..ids.len() as i32) => {}
            [id] => notes.add(format!("broker {id} becomes broker-0")),
            _ => notes.add(format!("brokers {} become broker-0 to broker-{}", joined(&ids), ids.len() - 1)),
        }
    }

    /// Generates racks if the options or the incident ask for them, or if one file with a rack stands for all brokers.
    fn complete_racks(
        &mut self,
        options: &Options,
        input: &Input,
        needs_racks: bool,
        importer: &mut Importer,
    ) {
        let described = self.all.iter().filter(|broker| broker.server.is_some()).count();
        let racks = self.racks();
        let known = racks.iter().enumerate().find_map(|(index, rack)| Some((index, rack.as_ref()?)));
        let first = importer.origins.get(RACK).filter(|_| known.is_some());
        let incomplete = first.filter(|_| racks.contains(&None));
        // Consumers choose a replica by the name of its rack, so those names cannot be assumed.
        let has_selector = self.shared.get(SELECTOR).is_some_and(|class| !class.is_empty());
        let notes = &mut importer.notes;
        let assumed = counted(USUAL.min(racks.len()) as u64, "rack", "racks");
        let mut names = Vec::from_iter(
            (0..options.racks.map_or(USUAL, |count| count as usize))
                .map(|index| char::from(b'a' + index as u8).to_string()),
        );
        if options.racks.is_some() {
            first.inspect(|place| notes.at(place, "--racks overrides broker.rack"));
        } else if let Some(place) = &input.racks_from_kubernetes {
            notes.at(
                place,
                format!("the racks come from Kubernetes; {assumed} assumed, unless you give --racks"),
            );
        } else if let Some((place, (index, rack))) = incomplete.zip(known) {
            // With ZooKeeper, Kafka's tools refuse to place replicas if only some brokers have a rack.
            if importer.uses_kraft && described == racks.len() {
                return;
            }
            if described > 1 || has_selector {
                let problem = place.problem("the racks of only some brokers are known");
                return notes.refuse(problem.help("give each broker's file with its rack, or use --racks"));
            }
            notes.at(
                place,
                format!("only this broker's rack is known; {assumed} assumed, unless you give --racks"),
            );
            names.retain(|name| name != rack);
            names.truncate(USUAL - 1);
            names.insert(index % USUAL, rack.clone());
        } else if !needs_racks || described > 1 || known.is_some() {
            return;
        }
        for (broker, name) in self.all.iter_mut().zip(names.iter().cycle()) {
            broker.own.insert(RACK.to_owned(), name.clone());
        }
    }
}

/// Returns the brokers that the files describe or name, in the order of their ids.
fn named<'a>(input: &Input, servers: &'a Servers<'a>, notes: &mut Notes) -> Result<Vec<Broker<'a>>, Problem> {
    let has_combined = servers.with(Roles::Combined).next().is_some();
    let has_separate = servers.with(Roles::Controller).next().is_some();
    let (combined, mut separate) = match has_combined {
        true => (servers.voters(), SortedSet::new()),
        false if has_separate || servers.with(Roles::Broker).next().is_some() => {
            (SortedSet::new(), servers.voters())
        }
        false => Default::default(),
    };
    separate.extend(servers.with(Roles::Controller).filter_map(|server| server.id));
    if let Some((id, place)) = input.brokers_with_replicas.iter().find(|(id, _)| separate.contains(id)) {
        let problem =
            place.problem(format!("node {id} holds a replica, but in your other files it is not a broker"));
        return Err(problem.help("give the files of one cluster"));
    }
    let mut unclaimed: SortedSet<i32> =
        input.brokers_with_replicas.keys().chain(&combined).copied().collect();
    unclaimed.retain(|id| !separate.contains(id) && servers.brokers().all(|server| server.id != Some(*id)));
    let (mut all, mut guessed) = (Vec::new(), Vec::new());
    for server in servers.brokers() {
        let fits =
            |id: &i32| combined.is_empty() || combined.contains(id) == (server.roles == Roles::Combined);
        let guess = unclaimed.iter().copied().find(fits).filter(|_| server.id.is_none());
        guessed.extend(guess.and_then(|id| unclaimed.take(&id)));
        all.push(Broker { id: server.id.or(guess), server: Some(server), own: Settings::new() });
    }
    if all.len() > 1 && !guessed.is_empty() {
        notes.add(format!(
            "the brokers whose ids are not stated are taken for {}, in this order",
            joined(guessed)
        ));
    }
    if !unclaimed.is_empty() && !is_template(servers) {
        let ids = joined(&unclaimed);
        notes.add(format!(
            "no file describes these brokers, so they get the settings that the others share: {ids}"
        ));
    }
    all.extend(unclaimed.into_iter().map(|id| Broker { id: Some(id), ..Broker::default() }));
    all.sort_by_key(|broker| (broker.id.is_none(), broker.id));
    Ok(all)
}

/// Returns whether at most one broker is described, by a file that says nothing about the number of brokers.
fn is_template(servers: &Servers<'_>) -> bool {
    let counts_itself = |server: &DescribedNode<'_>| {
        server.node.origin != Origin::File
            || (server.roles == Roles::Combined && !matches!(servers.quorum, Quorum::NotStated))
    };
    servers.brokers().count() < 2 && !servers.brokers().any(counts_itself)
}

/// Returns the number of brokers. `named` is the number that the files describe or name.
fn count(
    options: &Options,
    (input, servers): (&Input, &Servers<'_>),
    named: usize,
    notes: &mut Notes,
) -> Result<usize, Problem> {
    let named = match &servers.quorum {
        Quorum::Dynamic(voters, _) if servers.with(Roles::Combined).next().is_some() => {
            named.max(voters + servers.with(Roles::Broker).count())
        }
        _ => named,
    };
    if named as u64 > BROKERS {
        return Err(Problem::new(format!(
            "your files name {named} brokers, but Trial simulates at most {BROKERS}"
        )));
    }
    if let Some(count) = options.brokers.map(|count| count as usize) {
        if count < named {
            return Err(Problem::new(format!("your files name {named} brokers, but --brokers is {count}"))
                .help("`--brokers` must be at least that number"));
        }
        if count > named && !is_template(servers) {
            notes.add(format!(
                "--brokers adds {} to the {named} in your files, with their shared settings",
                count - named
            ));
        }
        return Ok(count);
    }
    if !is_template(servers) || !options.has_cluster_files() {
        return Ok(if named == 0 { USUAL } else { named });
    }
    let (least, why) = match input.brokers_with_replicas.is_empty() {
        true => (USUAL, "your files do not say how many there are".to_owned()),
        false => (named, "your files name no others".to_owned()),
    };
    let (count, why) = match largest_factor(input, servers).filter(|(factor, _)| *factor > least) {
        Some((factor, place)) => (factor, format!("{place} asks for that many replicas")),
        None => (least, why),
    };
    let brokers = counted(count as u64, "broker", "brokers");
    notes.add(format!("the cluster gets {brokers}, because {why}; give your number with --brokers"));
    Ok(count)
}

/// Returns the largest replication factor that a setting or a topic asks for, and its line.
fn largest_factor<'a>(input: &'a Input, servers: &'a Servers<'_>) -> Option<(usize, &'a Place)> {
    let settings = servers.brokers().flat_map(|server| FACTORS.map(|name| server.node.get(name))).flatten();
    let of_settings = settings.filter_map(|it| Some((it.value.parse().ok()?, &it.place)));
    let of_topics = input.topics.values().filter_map(|topic| match topic.placement {
        Placement::Counted { replicas, .. } => Some((replicas? as usize, &topic.place)),
        Placement::Assigned(_) => None,
    });
    of_settings
        .chain(of_topics)
        .filter(|(factor, _)| *factor as u64 <= BROKERS)
        .max_by_key(|(factor, _)| *factor)
}
