//! Generates the cluster of a random scenario. Every run gets a different random configuration (swarm testing).
//!
//! Most settings keep their defaults in most runs. Timeouts are short, so that a run of a few seconds covers what a
//! real cluster goes through in a day. Some runs have small segments, so that logs roll.

use super::draw::{Draws, Random};
use super::profile::Profile;
use super::shape::{CONSUMER, METADATA_AGE, READER, Shape, broker, millis, set, set_if_known};
use super::{clients, groups, log_life, overload, quorum, transactions};
use crate::language::grammar::cluster::{
    Brokers, ClientSpec, Cluster, Disks, JournalWord, Network, TopicSpec,
};
use crate::language::grammar::step::StartWord;
use crate::language::grammar::words::{Many, Partition, Setting, Span, Table};
use kafka::command::StartAt;
use kafka::config::ConfigKind;
use kafka::era::Era;
use kafka::ids::TopicPartition;
use kafka::time::Micros;

/// Generates a random cluster, and a summary of it ([`Shape`]) from which the workload and the faults are generated.
pub fn cluster(draws: &Draws, era: &Era, profile: Profile) -> (Cluster, Shape) {
    let (mut cluster, mut shape) = common_cluster(&draws.stream("cluster"), era, profile);
    let random = &draws.stream("cluster of profile");
    match profile {
        Profile::Groups => groups::add(random, era, &mut cluster, &mut shape),
        Profile::Clients => clients::vary(random, era, &mut cluster.clients, &mut shape),
        Profile::Transactions => transactions::add(random, era, &mut cluster, &mut shape),
        Profile::Log => log_life::vary_cluster(random, era, &mut cluster, &mut shape),
        Profile::Load => overload::vary_cluster(random, era, &mut cluster, &mut shape),
        _ => {}
    }
    if !matches!(
        profile,
        Profile::Elections | Profile::Durability | Profile::Network | Profile::Everything | Profile::Quorum
    ) {
        wait_longer(&mut cluster);
    }
    quorum::adapt_cluster(&mut cluster, era, profile);
    (cluster, shape)
}

/// Generates the brokers, topics and clients that the clusters of all profiles have.
fn common_cluster(random: &Random, era: &Era, profile: Profile) -> (Cluster, Shape) {
    let brokers = random.weighed(&[(2u32, 2), (3, 6), (4, 2), (5, 1)]);
    let (mut settings, mut shape) = broker_settings(random, brokers);
    let mut topics = Table::default();
    // The profile `groups` gets a second topic more often than other profiles do. A second topic lets the members of a
    // consumer group have different subscriptions.
    let second = if profile == Profile::Groups { 4 } else { 1 };
    for name in ["t", "u"].into_iter().take(random.weighed(&[(1, 4), (2, second)])) {
        let (spec, min_isr) = topic(random, profile, brokers);
        for (number, replicas) in spec.assignment.iter().flatten().enumerate() {
            shape.partitions.push((TopicPartition::new(name, number as i32), replicas.clone()));
        }
        shape.min_isr = shape.min_isr.min(min_isr);
        topics.add(name.to_owned(), spec).expect("topic names are unique");
    }
    let unclean = random.one_in(5);
    set(&mut settings, "unclean.leader.election.enable", unclean);
    let network = Network {
        latency: random.weighed(&[(None, 3), (Some(200), 1), (Some(5_000), 1)]).map(|us| Span(Micros(us))),
        jitter: random
            .weighed(&[(None, 3), (Some(5_000), 2), (Some(20_000), 2), (Some(100_000), 1)])
            .map(|us| Span(Micros(us))),
        ..Network::default()
    };
    let controller_at = random.up_to(u64::from(brokers) - 1) as u32;
    let cluster = Cluster {
        controllers: None,
        features: Table::default(),
        initial_controllers: None,
        combined_brokers: Vec::new(),
        controller_settings: Default::default(),
        controller: Default::default(),
        controller_at: (controller_at > 0).then(|| broker(controller_at)),
        brokers: Brokers(Table((0..brokers).map(|id| (broker(id), Table::default())).collect())),
        settings,
        topics,
        clients_create_topics: None,
        network,
        advertise: Default::default(),
        disks: disks(random, profile),
        consumers: ClientSpec::default(),
        clients: clients_of(random, era, &mut shape),
        eras: Table::default(),
        machines: Default::default(),
        application: Default::default(),
        acls: Default::default(),
    };
    (cluster, shape)
}

/// Makes empty fetches less frequent, by raising `replica.fetch.wait.max.ms` and the consumers' `fetch.max.wait.ms`.
/// Trials with the profiles `groups`, `clients`, `transactions`, `log` and `load` are long, and would otherwise
/// simulate mostly empty fetches.
fn wait_longer(cluster: &mut Cluster) {
    set(&mut cluster.settings, "replica.fetch.wait.max.ms", 1_000);
    let consumers = cluster.clients.0.iter_mut().filter(|(name, _)| name.starts_with("consumer-"));
    consumers.for_each(|(_, spec)| set(&mut spec.settings, "fetch.max.wait.ms", 4_000));
}

fn broker_settings(random: &Random, brokers: u32) -> (Table<Setting>, Shape) {
    let mut settings = Table::default();
    if random.one_in(4) {
        set(&mut settings, "leader.imbalance.check.interval.seconds", random.between(3, 12));
    } else {
        set(&mut settings, "auto.leader.rebalance.enable", false);
    }
    let session = random.of(&[2_000, 3_000, 4_000, 6_000]);
    set(&mut settings, "zookeeper.session.timeout.ms", session);
    let lag = random.of(&[1_500, 2_000, 3_000, 5_000, 10_000, 20_000]);
    set(&mut settings, "replica.lag.time.max.ms", lag);
    let socket = random.of(&[1_500, 2_000, 5_000, 10_000]);
    set(&mut settings, "replica.socket.timeout.ms", socket);
    set(&mut settings, "controller.socket.timeout.ms", socket);
    // Vary the brokers' `request.timeout.ms`. It decides how long the controller waits for a response before it resends
    // the request on a new connection.
    let request = random.weighed(&[(None, 2), (Some(1_500), 2), (Some(4_000), 1)]);
    if let Some(request) = request {
        set(&mut settings, "request.timeout.ms", request);
    }
    if random.one_in(2) {
        set(&mut settings, "controlled.shutdown.retry.backoff.ms", 500);
    }
    if random.one_in(4) {
        set(&mut settings, "num.replica.fetchers", 2);
    }
    if let Some(interval) = random.weighed(&[(None, 3), (Some(500u32), 1), (Some(60_000), 1)]) {
        set(&mut settings, "replica.high.watermark.checkpoint.interval.ms", interval);
    }
    if random.one_in(4) {
        set(&mut settings, "replica.fetch.max.bytes", random.of(&[100, 300, 1_000]));
    }
    let shape = Shape {
        brokers,
        min_isr: u32::MAX,
        session: millis(session),
        lag: millis(lag),
        socket: millis(socket),
        request: request.map(millis),
        ..Shape::default()
    };
    (settings, shape)
}

fn disks(random: &Random, profile: Profile) -> Disks {
    let strict = profile.has_power_failures() && random.one_in(3);
    let journal = if strict { JournalWord::Strict } else { JournalWord::InOrder };
    Disks { journal, ..Disks::default() }
}

fn topic(random: &Random, profile: Profile, brokers: u32) -> (TopicSpec, u32) {
    let most = u64::from(brokers.min(4));
    let factor = random.weighed(&[(2, 4), (3, 6), (4, 1)]).min(most);
    let partitions = random.weighed(&[(1, 4), (2, 2), (3, 1)]);
    let all: Vec<i32> = (0..brokers as i32).collect();
    let assignment = (0..partitions).map(|_| random.shuffled(&all)[..factor as usize].to_vec()).collect();
    let mut settings = Table::default();
    // Choose `min.insync.replicas=1` less often if the profile tests power loss. With that value, Kafka does not
    // guarantee that records survive a power loss. The scenario would then normally contain no power loss.
    let alone = if profile.has_power_failures() { 1 } else { 3 };
    let min_isr = random.weighed(&[(1u32, alone), (2, 4), (3, 1)]).min(factor as u32);
    if min_isr > 1 {
        set(&mut settings, "min.insync.replicas", min_isr);
    }
    if let Some(bytes) = random.weighed(&[(None, 3), (Some(400u32), 1), (Some(1_000), 1)]) {
        set(&mut settings, "segment.bytes", bytes);
    }
    if profile.has_power_failures() && random.one_in(6) {
        set(&mut settings, "flush.messages", random.of(&[1, 3]));
    }
    let spec = TopicSpec { assignment: Some(assignment), settings, ..TopicSpec::default() };
    (spec, min_isr)
}

fn clients_of(random: &Random, era: &Era, shape: &mut Shape) -> Table<ClientSpec> {
    let mut clients = Table::default();
    let acks =
        [("all", true), ("1", random.up_to(3) > 0), ("0", random.one_in(8)), ("all", random.one_in(4))];
    for (index, (acks, _)) in acks.into_iter().filter(|(_, is_there)| *is_there).enumerate() {
        let mut settings = Table::default();
        set(&mut settings, "acks", acks);
        set(&mut settings, "request.timeout.ms", random.of(&[1_000, 2_000, 3_000]));
        // Since Kafka 2.1 a producer retries for two minutes by default (`delivery.timeout.ms`). That is longer than
        // the trial, so set a shorter timeout.
        set_if_known(
            &mut settings,
            ConfigKind::Producer,
            era,
            "delivery.timeout.ms",
            random.of(&[4_000, 8_000, 12_000]),
        );
        let retries = random.weighed(&[(0u32, 1), (1, 1), (5, 3)]);
        set(&mut settings, "retries", retries);
        if retries > 0 && random.one_in(3) {
            set(&mut settings, "max.in.flight.requests.per.connection", 1);
        }
        let name = format!("producer-{}", index + 1);
        shape.producers.push((name.clone(), acks == "all"));
        let spec = ClientSpec { settings, ..ClientSpec::default() };
        clients.add(name, spec).expect("client names are unique");
    }
    // Shorten the consumers' `request.timeout.ms`. Before Kafka 2.0 its default is five minutes, which is longer than a
    // trial.
    let mut settings = Table::default();
    set(&mut settings, "request.timeout.ms", 11_000);
    // Lower the consumers' `metadata.max.age.ms`. A stale leader returns no fetch error. Its consumers therefore find
    // the new leader only through their periodic metadata refresh.
    set(&mut settings, "metadata.max.age.ms", METADATA_AGE.0 / 1000);
    let all = shape.partitions.iter().map(|(partition, _)| Partition(*partition)).collect();
    let start = StartWord(StartAt::Earliest);
    let spec = ClientSpec { assign: Some(Many(all)), from: Some(start), settings, ..ClientSpec::default() };
    clients.add(READER.to_owned(), spec.clone()).expect("consumer-1 is added only once");
    shape.second_consumer = random.one_in(2);
    if shape.second_consumer {
        // Start the scenario's second consumer at the end of the log, so that it has to look up the latest offset.
        let start = StartWord(StartAt::Latest);
        let spec = ClientSpec { from: Some(start), ..spec };
        clients.add(CONSUMER.to_owned(), spec).expect("the second consumer is added only once");
    }
    clients
}
