//! Tests that `trial new` describes the user's cluster from options and from the user's own files.

use crate::size;
use crate::support::folder::{Folder, Ran};
use serde_json::{Value, json};

const SERVER: &str = "\u{feff}# Broker 11\r\nprocess.roles = broker\r\nnode.id=11\r\nmin.insync.replicas : 2\r\n\
    replica.lag.time.max.ms=\\\r\n    12000\r\nssl.keystore.password=hunter2\r\nlog.dirs=/var/lib/kafka\r\n";
const CLIENT: &str = "acks=1\nsasl.jaas.config=PlainLoginModule required password=\"hunter2\";\n";
const TOPICS: &str = "Topic: pay\tTopicId: x\tPartitionCount: 2\tReplicationFactor: 2\tConfigs: retention.ms=60000\n\
    \tTopic: pay\tPartition: 0\tLeader: 11\tReplicas: 11,12\tIsr: 11,12\n\
    \tTopic: pay\tPartition: 1\tLeader: 13\tReplicas: 13,11\tIsr: 13,11\n";

pub fn cluster(folder: &Folder) -> Value {
    serde_json::from_str::<Value>(&folder.read("x.json").expect("the file exists")).expect("JSON")["cluster"]
        .take()
}

/// Runs `trial new` with little traffic. The files `s1`, `s2` and so on are given as server properties.
pub fn new(files: &[(&str, &str)], options: &str) -> (Folder, Ran) {
    let folder = Folder::with(files);
    let is_server = |name: &&str| name.strip_prefix('s').is_some_and(|number| number.parse::<u8>().is_ok());
    let servers = files.iter().map(|(name, _)| *name).filter(is_server);
    let servers: Vec<String> = servers.map(|name| format!("--server-properties {name}")).collect();
    let consumers = if options.contains("--consumer") { "" } else { "--consumers 0" };
    let ran = folder.trial(&format!("new x --rate 1 {consumers} {} {options}", servers.join(" ")));
    (folder, ran)
}

/// Returns the description of a topic with one partition.
fn topic(name: &str, replicas: &str, configs: &str) -> String {
    let leader = replicas.split(',').next().expect("a replica");
    format!(
        "Topic: {name}\tPartitionCount: 1\tConfigs: {configs}\n\
         \tTopic: {name}\tPartition: 0\tLeader: {leader}\tReplicas: {replicas}\tIsr: {replicas}\n"
    )
}

fn kraft(roles: &str, id: i32, voters: &[i32], more: &str) -> String {
    let voters: Vec<String> = voters.iter().map(|id| format!("{id}@host{id}:9093")).collect();
    format!("process.roles={roles}\nnode.id={id}\ncontroller.quorum.voters={}\n{more}\n", voters.join(","))
}

/// Runs the new scenario's cluster with other topics and steps, and without its clients.
fn run_with(folder: &Folder, topics: Value, steps: Value, options: &str) -> Ran {
    let mut cluster = cluster(folder);
    (cluster["topics"], cluster["clients"]) = (topics, json!({}));
    let scenario = json!({ "format": 2, "title": "t", "cluster": cluster, "steps": steps, "verdicts": { "4.4": "holds" } });
    Folder::with(&[("y.json", &scenario.to_string())]).trial(&format!("run y.json {options}"))
}

#[test]
fn every_template_matches_its_verdicts() {
    let help = Folder::with(&[]).trial("new --help").out;
    let values = help.split("Possible values:").nth(1).and_then(|rest| rest.split("[default").next());
    let lines = values.expect("the help lists the incidents").lines();
    let incidents: Vec<&str> =
        lines.filter_map(|line| line.trim().strip_prefix("- ")?.split(':').next()).collect();
    assert!(incidents.len() > 8 && incidents.contains(&"rolling-restart"), "{help}");
    // `trial new` runs the scenario to find its verdicts, and fails if the run does not reach its end.
    let sizes = match size::is_full() {
        true => &[("--brokers 3", Some("")), ("--brokers 5", Some("--era 4.4 --seed 1"))][..],
        false => &[("--era 3.9 --rate 5", None)],
    };
    for incident in incidents {
        for (cluster, runs) in sizes {
            let folder = Folder::with(&[]);
            folder.trial(&format!("new x --incident {incident} {cluster}")).says(0, &[]);
            if let Some(runs) = runs {
                folder.trial(&format!("run x.json {runs}")).says(0, &[]);
            }
        }
    }
}

#[test]
fn the_users_files_are_copied_without_passwords() {
    let folder = Folder::with(&[("server", SERVER), ("client", CLIENT), ("topics", TOPICS)]);
    let ran = folder
        .trial("new x --era 3.9 --server-properties server --producer-properties client --topics topics");
    ran.says(0, &["ssl.keystore.password", "sasl.jaas.config", "11, 12, 13 become broker-0 to broker-2"]);
    let cluster = cluster(&folder);
    assert_eq!(cluster["controller"], "kraft");
    assert_eq!(cluster["settings"], json!({ "min.insync.replicas": 2, "replica.lag.time.max.ms": 12000 }));
    assert_eq!(cluster["topics"]["pay"], json!({ "retention.ms": 60000, "assignment": [[0, 1], [2, 0]] }));
    assert_eq!(cluster["clients"]["producer-1"], json!({ "acks": 1 }));
    assert!(!format!("{cluster}{}{}", ran.out, ran.errors).contains("hunter2"));
    folder.trial("run x.json --summary").says(0, &["group billing"]);
}

#[test]
fn a_bad_file_is_refused_with_its_line_and_nothing_is_written() {
    let cut = TOPICS.rsplit_once("\tTopic").expect("three lines").0;
    let folder = Folder::with(&[("server", "\nmin.insync.replicas=two\n"), ("topics", cut), ("empty", "")]);
    folder.trial("new x --server-properties empty").says(2, &["empty has no settings"]);
    folder.trial("new x --server-properties server").says(2, &["server:2", "min.insync.replicas"]);
    folder.trial("new x --topics topics").says(2, &["no line for partition 1 of `pay`"]);
    folder.trial("new x --era 4.1 --control-plane zookeeper").says(2, &["does not support ZooKeeper"]);
    assert_eq!(folder.read("x.json"), None);
}

#[test]
fn the_default_topic_is_no_safer_than_the_users_broker_settings() {
    let folder = Folder::with(&[("server", "default.replication.factor=2\n")]);
    folder.trial("new x --server-properties server --rate 1").says(0, &[]);
    assert_eq!(cluster(&folder)["topics"]["orders"], json!({ "partitions": 3 }));
}

#[test]
fn options_give_the_racks_the_partitions_and_the_consumers() {
    let folder = Folder::with(&[]);
    let ran = folder.trial("new x --era 3.7 --brokers 4 --racks 2 --partitions 5 --consumers 1 --rate 5");
    ran.says(
        0,
        &["Kafka 3.7.2 with KRaft: 4 brokers in 2 racks, 5 partitions, 5 records per second, 1 consumer."],
    );
    assert_eq!(cluster(&folder)["brokers"]["broker-3"]["broker.rack"], "b");
}

#[test]
fn the_voters_of_combined_nodes_give_the_brokers() {
    let node = |id| kraft("broker,controller", id, &[1, 2], "");
    for files in [&[("s1", &*node(1)), ("s2", &*node(2))][..], &[("s1", &*node(2))]] {
        let (folder, ran) = new(files, "--era 3.3");
        ran.says(0, &["KRaft: 2 brokers"]);
        assert_eq!(cluster(&folder)["controllers"], "combined");
    }
    let (folder, ran) =
        new(&[("s1", &kraft("broker", 1, &[7], "")), ("s2", &kraft("controller,broker", 7, &[7], ""))], "");
    ran.says(0, &["2 brokers"]);
    assert_eq!(cluster(&folder)["combined_brokers"], json!(["broker-1"]));
    let steps = json!([{ "kill": "broker-1" }, { "run_for": "30s" }, { "expect": { "state": { "of": "t-0", "leader": 1 } } },
        { "restart": "broker-1" }, { "run_for": "30s" }]);
    // Without its only controller, the cluster elects no other leader.
    run_with(&folder, json!({ "t": { "assignment": [[1, 0]] } }), steps, "").says(0, &[]);
}

#[test]
fn a_brokers_setting_does_not_reach_a_separate_controller() {
    let broker = kraft("broker", 1, &[9], "unclean.leader.election.enable=true");
    let controller = kraft("controller", 9, &[9], "broker.session.timeout.ms=5000");
    let (folder, ran) = new(&[("s1", &broker), ("s2", &controller)], "");
    ran.says(0, &["unclean.leader.election.enable has no effect on the KRaft controllers"]);
    assert_eq!(cluster(&folder)["settings"], json!({ "unclean.leader.election.enable": true }));
    assert_eq!(cluster(&folder)["controller_settings"], json!({ "broker.session.timeout.ms": 5000 }));
    let topics = json!({ "t": { "assignment": [[0, 1]] } });
    let no_leader = json!({ "state": { "of": "t-0", "leader": -1 } });
    let steps = json!([
        { "kill": "broker-1" }, { "run_until": { "isr": { "of": "t-0", "is": "broker-0" } } }, { "kill": "broker-0" },
        { "restart": "broker-1" }, { "run_for": "20s" }, { "expect": no_leader },
        { "restart": "broker-0" }, { "run_for": "20s" }
    ]);
    run_with(&folder, topics.clone(), steps.clone(), "").says(0, &[]);
    run_with(&folder, topics, steps, "--set unclean.leader.election.enable=true")
        .says(0, &["controllers: broker.session.timeout.ms=5000, unclean.leader.election.enable=true"]);
    let (folder, ran) = new(&[("s1", &broker)], "");
    ran.says(0, &["the controllers have Kafka's defaults"]);
    assert_eq!(cluster(&folder)["controller_settings"], json!({}));
}

#[test]
fn nodes_whose_files_differ_keep_their_own_settings() {
    let file = |roles, id, more| kraft(roles, id, &[7, 8, 9], more);
    let (folder, ran) = new(
        &[
            ("s1", &file("broker", 2002, "broker.rack=w\nnum.replica.fetchers=2\nnum.io.threads=4")),
            ("s2", &file("broker", 1001, "broker.rack=e\nnum.io.threads=4")),
            ("s3", &file("controller", 9, "delete.topic.enable=false")),
            ("s4", &file("controller", 7, "")),
        ],
        "",
    );
    ran.says(0, &["1001, 2002 become broker-0 to broker-1", "no effect from num.io.threads", "`machines`"]);
    let cluster = cluster(&folder);
    let second = json!({ "broker.rack": "w", "num.replica.fetchers": 2 });
    assert_eq!(cluster["brokers"], json!({ "broker-0": { "broker.rack": "e" }, "broker-1": second }));
    assert_eq!(
        cluster["settings"],
        json!({ "num.io.threads": 4, "offsets.topic.replication.factor": 3,
            "transaction.state.log.replication.factor": 3, "share.coordinator.state.topic.replication.factor": 3 })
    );
    assert_eq!(
        cluster["controller_settings"],
        json!([{}, { "of": "controller-103", "delete.topic.enable": false }])
    );
}

#[test]
fn the_quorum_is_read_or_assumed_with_a_note() {
    for (line, controllers, note) in [
        ("controller.quorum.voters=${VOTERS}", 3, "s1:2: controller.quorum.voters is not used"),
        ("controller.quorum.voters=7@${A}:1,8@{{ b }}:1,", 2, "an empty entry"),
        ("controller.quorum.bootstrap.servers=a:1", 1, "dynamic (kraft.version 1)"),
    ] {
        let (folder, ran) = new(&[("s1", &format!("process.roles=broker\n{line}"))], "");
        ran.says(0, &[note]);
        assert_eq!(cluster(&folder)["controllers"], controllers);
    }
}

#[test]
fn files_that_contradict_each_other_are_refused() {
    let zookeeper = "broker.id=1\nzookeeper.connect=z".to_owned();
    for (second, error) in [
        (kraft("broker", 1, &[9], ""), "s2:2: the id 1 already belongs to the node at s1:2"),
        (kraft("broker", 2, &[8], ""), "s2:3: the voters are 8, but at s1:3 they are 9"),
        (kraft("broker", 9, &[9], ""), "node 9 (s2:1) is a voter"),
        (kraft("controller", 8, &[9], ""), "node 8 (s2:1) is a controller, but not among these voters"),
        (zookeeper.replace('1', "2"), "Trial does not simulate a migration"),
        ("min.insync.replicas=2".to_owned(), "s2:1: this broker has no `node.id`"),
    ] {
        new(&[("s1", &kraft("broker", 1, &[9], "")), ("s2", &second)], "").1.says(2, &[error]);
    }
    let files = [("s1", &*kraft("broker", 1, &[9], "")), ("t", &topic("a", "1,9", ""))];
    new(&files, "--topics t").1.says(2, &["t:2: node 9 holds a replica"]);
}

#[test]
fn a_replication_factor_above_the_number_of_brokers_gets_a_note() {
    new(&[("s1", "default.replication.factor=4")], "").1.says(0, &["4 brokers, because s1:1", "--brokers"]);
    let (folder, ran) = new(&[("s1", "default.replication.factor=4")], "--brokers 2");
    ran.says(0, &["s1:1: default.replication.factor is more than the number of brokers"]);
    assert_eq!(cluster(&folder)["topics"]["orders"]["replication-factor"], 2);
}

#[test]
fn every_topic_and_broker_id_of_a_description_is_used_or_named() {
    let throttle = "leader.replication.throttled.replicas";
    let all = topic("a", "30,10", &format!("{throttle}=0:30,0:99,0:10"))
        + &topic("__consumer_offsets", "20,30", "cleanup.policy=compact")
        + &topic("__canary", "10", "");
    let files = [
        ("s1", "broker.id=10\nzookeeper.connect=z"),
        ("s2", "broker.id=30\nzookeeper.connect=z"),
        ("t", &all),
    ];
    let (folder, ran) = new(&files, "--topics t --consumers 1");
    ran.says(
        0,
        &["the others share: 20", "loses 0:99", "left out: __canary", "ZooKeeper: 3 brokers, 1 partition"],
    );
    let topics = cluster(&folder)["topics"].take();
    assert_eq!(topics["a"], json!({ "assignment": [[2, 0]], throttle: "0:2,0:0" }));
    assert_eq!(topics["__consumer_offsets"]["assignment"], json!([[1, 2]]));
}

#[test]
fn a_topic_whose_name_ends_in_a_number_is_not_a_partition() {
    let (folder, ran) = new(&[("t", &(topic("a", "0", "") + &topic("a-0", "0", "")))], "--topics t");
    ran.says(0, &[]);
    assert!(folder.read("x.json").expect("the file exists").contains(r#""to": ["a", "topic a-0"]"#));
    let topics = json!({ "a": {}, "a-0": {}, "a-1": {}, "logs-2024-01": {} });
    let cases = [
        ("a-0", "a-0"),
        ("a-00", "a-0"),
        ("topic a-0", "a-0-0"),
        ("a-1", "a-1-0"),
        ("logs-2024-01", "logs-2024-01-0"),
    ];
    for (to, partition) in cases {
        let steps = json!([
            { "produce": { "to": to, "value": "m" } }, { "run_until": { "acked": "m" } },
            { "expect": { "replica": { "at": "broker-0", "of": partition, "log": ["m@0"] } } }
        ]);
        let notes: &[&str] = if to == "a-0" { &["write `topic a-0`"] } else { &[] };
        run_with(&folder, topics.clone(), steps, "").says(0, notes);
    }
}

#[test]
fn a_limit_of_trial_is_not_blamed_on_kafka() {
    let client = "auto.offset.reset=by_duration:PT1H";
    new(&[("c", client)], "--consumer-properties c").1.says(2, &["c:1: Trial cannot simulate", "`earliest`"]);
    let files =
        [("s1", "offsets.topic.num.partitions=1"), ("c", "group.id=${GROUP}\ngroup.instance.id=${HOST}")];
    let (folder, ran) = new(&files, "--consumer-properties c");
    ran.says(0, &["do not change the outcome: group.id"]);
    assert_eq!(cluster(&folder)["clients"]["consumer-2"]["group.instance.id"], "consumer-2");
    let steps =
        json!([{ "set_broker": { "settings": { "replica.alter.log.dirs.io.max.bytes.per.second": 1 } } }]);
    run_with(&folder, json!({ "orders": {} }), steps, "").says(2, &["Kafka can change", "`move_replica`"]);
    new(&[("c", client)], "--era 3.9 --consumer-properties c").1.says(2, &["c:1: Kafka 3.9.2 rejects"]);
    new(&[("c", "\nheartbeat.interval.ms=0")], "--consumer-properties c")
        .1
        .says(2, &["c:2: Trial cannot simulate"]);
    new(&[("t", &topic("a", "0", "segment.bytes=1000"))], "--topics t")
        .1
        .says(2, &["t:1", "yours with --era"]);
    new(&[("s1", "min.insync.replicas=2 # two")], "").1.says(2, &["s1:1", "a comment after a value"]);
    new(&[("s1", "min.insync.replicas=\"2\"")], "").1.says(2, &["s1:1", "the quotes"]);
}

#[test]
fn a_setting_that_changes_the_outcome_is_never_dropped_or_replaced() {
    let refuses = |file: (&str, &str), options: &str, parts: [&str; 2]| {
        let (folder, ran) = new(&[file], options);
        ran.says(2, &parts);
        assert_eq!(folder.read("x.json"), None);
    };
    for (line, options, help) in [
        ("remote.log.storage.system.enable=true", "", "tiered storage"),
        ("confluent.tier.enable=true", "", "tiered storage"),
        ("num.replica.fetchers=300", "", "expected"),
        ("min.insync.replicas={{ isr }}", "", "is a placeholder"),
        ("log.message.format.version=0.10.2", "--era 2.8", "message format"),
        ("log.message.format.version=0.10.2", "", "with --era"),
        ("log.message.format.version=0.10.2\nzookeeper.connect=z", "", "with --era"),
        ("zookeeper.session.timeout.ms=6000", "--era 3.5", "--control-plane"),
        (
            "broker.rack=a\nreplica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector",
            "",
            "--racks",
        ),
    ] {
        refuses(("s1", &format!("num.partitions=1\n{line}")), options, ["s1:2: ", help]);
    }
    refuses(("t", &topic("a", "0", "remote.storage.enable=true")), "--topics t", ["t:1: ", "tiered storage"]);
    for (text, options, help) in [
        ("transactional.id=pay", "--producer-properties c", "`transform`"),
        ("delivery.timeout.ms=40000", "--producer-properties c --era 2.0", "`cluster.eras`"),
        ("partition.assignment.strategy=a.B", "--consumer-properties c", "RangeAssignor"),
        ("spring.kafka.listener.ack-mode=record", "--consumer-properties c", "write `batch`"),
        ("spring.kafka.listener.concurrency=3", "--consumer-properties c", "--consumers"),
        (
            "spring.cloud.stream.kafka.binder.configuration.acks=1\nspring.kafka.producer.retries=1",
            "--producer-properties c",
            "Cloud",
        ),
    ] {
        refuses(("c", text), options, ["c:1: ", help]);
    }
}

#[test]
fn one_error_names_the_refused_settings_of_all_files() {
    let server = "remote.log.storage.system.enable=true\nnum.partitions=none\nmin.insync.replicas=0";
    let producer = "queue.buffering.max.messages=10\nbatch.num.messages=5";
    let consumer = "spring.kafka.listener.ack-mode=manual\nspring.kafka.listener.concurrency=3\n\
        spring.kafka.consumer.max-poll-records=${MOST}";
    let options = "--producer-properties p --consumer-properties c";
    let (_, ran) = new(&[("s1", server), ("p", producer), ("c", consumer)], options);
    ran.says(2, &["s1:1: ", "s1:2: ", "s1:3: ", "p:1: ", "p:2: ", "c:1: ", "c:2: ", "c:3: "]);
}

#[test]
fn a_rack_is_kept_or_refused() {
    for (rack, expected) in [("east", ["east", "a", "b"]), ("a", ["a", "b", "c"])] {
        let (folder, ran) = new(&[("s1", &format!("broker.rack={rack}"))], "");
        ran.says(0, &["3 brokers in 3 racks"]);
        let brokers = &cluster(&folder)["brokers"];
        assert_eq!([0, 1, 2].map(|id| brokers[format!("broker-{id}")]["broker.rack"].clone()), expected);
    }
    let files = [("s1", "broker.id=1\nbroker.rack=east"), ("s2", "broker.id=2\nbroker.rack=west")];
    new(&files, "--brokers 3").1.says(2, &["s1:2: the racks of only some brokers are known"]);
}

#[test]
fn a_setting_that_kafka_ignores_or_that_is_harmless_is_left_out() {
    let server = "process.roles=broker\nzookeeper.session.timeout.ms=6000\nremote.log.storage.system.enable=false\n\
        log.dirs=${DATA}\nlisteners=${LISTENERS}\nport=9092\nbroker.rack=${RACK}\nnum.partitions=2";
    let (folder, ran) = new(&[("s1", server)], "--racks 3");
    ran.says(
        0,
        &["outcome: remote.log.storage.system.enable", "not known: listeners", "ignored by Kafka with KRaft"],
    );
    assert_eq!(cluster(&folder)["settings"], json!({ "num.partitions": 2 }));
}
