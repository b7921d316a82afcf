//! Takes the cluster, one topic and its clients from a user's scenario file.

use super::setup::Test;
use kafka::coordinator::is_internal;
use kafka::era::Era;
use simulator::language::check::broker_settings::{of_broker, pairs};
use simulator::language::check::eras::has_quorum;
use simulator::language::check::given::Given;
use simulator::language::check::names::ClientKind;
use simulator::language::check::validate::ValidScenario;
use simulator::language::grammar::cluster::ControllerKind;
use simulator::language::grammar::step::Step;
use simulator::language::syntax::problem::Problem;
use simulator::runner::first_era;
use simulator::runner::own_applications::OwnApplications;

/// Broker settings that would not apply to the test's brokers or topic.
const NOT_OF_BROKERS: [&str; 5] =
    ["broker.rack", "broker.id", "node.id", "num.partitions", "default.replication.factor"];
/// Client settings that the test replaces, or cannot use.
const NOT_OF_CLIENTS: [&str; 5] =
    ["transactional.id", "client.id", "group.id", "group.instance.id", "auto.offset.reset"];

/// Puts the settings of the file before those of the command line, which override them.
fn prepend(settings: &mut Vec<Given>, of_file: Vec<Given>, except: &[&str]) {
    settings.splice(..0, of_file.into_iter().filter(|(name, _)| !except.contains(&name.as_str())));
}

impl Test {
    /// Fills the test from a scenario file. `topic` is the topic to test; by default it is that of the first workload.
    /// Returns a sentence that says what was taken, and one for what was left out.
    ///
    /// # Errors
    /// If the file does not have the topic.
    pub(crate) fn take_from(
        &mut self,
        ready: &ValidScenario,
        topic: Option<&str>,
    ) -> Result<Vec<String>, Problem> {
        let (own, names, era) = (OwnApplications::of(ready), &ready.names, first_era(ready));
        let cluster = &own.cluster;
        let workloads = own.steps.iter().filter_map(|step| match step {
            Step::Workload(workload) => Some(workload),
            _ => None,
        });
        let mut destinations = workloads.flat_map(|it| it.to.0.iter().map(move |to| (to.0.topic.name(), it)));
        let topics =
            || cluster.topics.0.iter().map(|(name, _)| name.as_str()).filter(|name| !is_internal(name));
        let written = destinations.find(|(name, _)| topic.is_none_or(|topic| topic == *name));
        let name = topic.or(written.map(|(name, _)| name)).or(topics().next());
        let file = &ready.parsed.source.name;
        let name = name.ok_or_else(|| {
            Problem::new(format!("{file} has no topic")).help("add one to `cluster.topics`")
        })?;
        let spec = cluster.topics.get(name);
        let spec = spec.ok_or_else(|| {
            Problem::new(format!("{file} has no topic `{name}`")).near_or_list(name, topics())
        })?;
        let spec = names.with_defaults(spec);
        let uses_kraft = has_quorum(ready.scenario(), era);
        self.era = Era::of(era.release);
        self.controller = uses_kraft.then_some(ControllerKind::KRaft);
        self.brokers = names.brokers.len() as u64;
        self.partitions = spec.partition_count() as u64;
        let assigned = spec.assignment.iter().flatten().map(|replicas| replicas.len() as u64).max();
        self.replication_factor =
            assigned.or(spec.replication_factor.map(|factor| factor as u64)).unwrap_or(1);
        self.latency = cluster.network.latency.map_or(self.latency, |span| span.0);
        let workload = written.map(|(_, workload)| workload);
        self.record_size = workload.map_or(self.record_size, |it| it.size.unwrap_or(100).into());
        let broker = &names.brokers[0].name;
        prepend(&mut self.broker_settings, of_broker(ready.scenario(), era, broker), &NOT_OF_BROKERS);
        prepend(&mut self.topic_settings, pairs(&spec.settings), &[]);
        let of_kind = |kind| names.clients.iter().filter(move |client| client.kind == kind);
        let producer =
            workload.and_then(|it| names.client(it.by.as_ref()?)).or(of_kind(ClientKind::Producer).next());
        let reads = |topics: &[String]| topics.iter().any(|it| it == name);
        let consumer = of_kind(ClientKind::Consumer)
            .find(|it| it.spec.subscribe.as_ref().is_some_and(|it| reads(&it.0)));
        let consumer = consumer.or(of_kind(ClientKind::Consumer).next()).filter(|_| self.is_consumer);
        let mut taken =
            vec![format!("the topic {name}"), format!("the settings of {broker} for all brokers")];
        for (client, settings) in
            [(producer, &mut self.producer_settings), (consumer, &mut self.consumer_settings)]
        {
            let Some(client) = client else { continue };
            prepend(settings, pairs(&client.spec.settings), &NOT_OF_CLIENTS);
            taken.push(format!("the settings of {}", client.name));
        }
        for of_all in cluster.machines.0.iter().filter(|machines| machines.of.is_none()) {
            self.machine = of_all.over(Some(&self.machine));
        }
        let left_out = [
            (true, "the steps, the rate and keys of the traffic, and the other clients and topics"),
            (spec.assignment.is_some() || !names.racks.is_empty(), "racks and the placement of replicas"),
            (producer.is_some_and(|it| it.spec.settings.get("transactional.id").is_some()), "transactions"),
            (!cluster.eras.is_empty() || !cluster.features.is_empty(), "`eras` and `features`"),
            (!cluster.controller_settings.0.is_empty(), "`controller_settings`"),
            (cluster.network.bandwidth.is_some(), "`network.bandwidth`"),
            (cluster.machines.0.iter().any(|it| it.of.is_some()), "the machines of single brokers"),
            (cluster.machines.0.iter().any(|it| it.costs != Box::default()), "the `costs` of machines"),
        ];
        let left_out: Vec<&str> =
            left_out.into_iter().filter(|(applies, _)| *applies).map(|(_, what)| what).collect();
        Ok(vec![
            format!("{file}: the test uses {}", taken.join(", ")),
            format!("{file}: the test leaves out {}", left_out.join("; ")),
        ])
    }
}
