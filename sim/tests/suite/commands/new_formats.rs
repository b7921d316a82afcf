//! Tests that `trial new` reads environment variables, Compose files and Strimzi resources as their programs do.

use crate::commands::new_files::{cluster, new};
use serde_json::json;

const COMPOSE: &str = r#"
x-common: &common
  KAFKA_PROCESS_ROLES: broker
  KAFKA_CONTROLLER_QUORUM_VOTERS: 9@controller:9093
  KAFKA_MIN_INSYNC_REPLICAS: ${MIN_ISR:-2}
  KAFKA_SSL_KEY_PASSWORD: hunter2
services:
  one:
    image: confluentinc/cp-kafka:${TAG}
    env_file: common.env
    environment:
      <<: *common
      KAFKA_NODE_ID: 1
  two:
    extends: one
    environment:
      - KAFKA_NODE_ID=2
      - KAFKA_REPLICA_LAG_TIME_MAX_MS=20000
      - KAFKA_LISTENERS
  controller:
    image: confluentinc/cp-kafka:${TAG}
    environment: { KAFKA_NODE_ID: 9, KAFKA_PROCESS_ROLES: controller, KAFKA_BROKER_SESSION_TIMEOUT_MS: 7000 }
  spare:
    extends: one
    profiles: [large]
  setup:
    image: confluentinc/cp-kafka:${TAG}
    environment: *common
    command: kafka-topics --create --topic orders
  ui:
    image: provectuslabs/kafka-ui
    environment: { KAFKA_CLUSTERS_0_NAME: local, KAFKA_NUM_PARTITIONS: 9 }
"#;

const KAFKA: &str = "
apiVersion: kafka.strimzi.io/v1beta2
kind: Kafka
metadata: { name: prod }
spec:
  kafka:
    version: 3.9.0
    metadataVersion: 3.8-IV0
    rack: { topologyKey: topology.kubernetes.io/zone }
    jvmOptions: { -Xmx: 1g }
    config:
      min.insync.replicas: 2
      broker.session.timeout.ms: 4000
      controller.quorum.fetch.timeout.ms: 3000
";

const POOLS: &str = "
kind: List
items:
  - kind: KafkaNodePool
    metadata: { name: brokers, labels: { strimzi.io/cluster: prod } }
    spec:
      replicas: 2
      roles: [broker]
      storage: { type: jbod, volumes: [{ id: 0 }, { id: 1, kraftMetadata: shared }] }
    status: { nodeIds: [10, 11] }
  - kind: KafkaNodePool
    metadata: { name: controllers, labels: { strimzi.io/cluster: prod } }
    spec: { replicas: 1, roles: [controller] }
  - kind: KafkaNodePool
    metadata: { name: other, labels: { strimzi.io/cluster: test } }
    spec: { replicas: 5, roles: [broker] }
---
kind: KafkaTopic
metadata: { name: events }
spec: { topicName: events-2024, partitions: 4, replicas: 2, config: { retention.ms: 7200000 } }
---
kind: Secret
metadata: { name: admin }
stringData: { password: hunter2 }
";

#[test]
fn variables_become_settings_as_in_the_images() {
    let text = "# Kafka\nexport KAFKA_MIN_INSYNC_REPLICAS=\"2\" # two\nKAFKA_HEAP_OPTS='-Xmx1G'\nCLUSTER_ID=hunter2\n\
        KAFKA_SASL_JAAS_CONFIG=\"required\n  hunter2=1;\"\nhunter2\n";
    let (folder, ran) = new(&[("s1", text)], "");
    ran.says(0, &["3 brokers", "CLUSTER_ID, KAFKA_HEAP_OPTS", "KAFKA_SASL_JAAS_CONFIG", "s1:7: this line"]);
    assert_eq!(cluster(&folder)["settings"], json!({ "min.insync.replicas": 2 }));
    assert!(!ran.errors.contains("hunter2"));
}

#[test]
fn bitnamis_image_has_its_own_names_and_defaults() {
    let text = "KAFKA_NUM_PARTITIONS=4\nKAFKA_CFG_NUM_PARTITIONS=5\nKAFKA_MIN_INSYNC_REPLICAS=2\n\
        KAFKA_CFG_TRANSACTION_STATE_LOG_MIN_ISR=2\nKAFKA_CFG_TRANSACTION_STATE_LOG_REPLICATION_FACTOR=3\n";
    let (folder, ran) = new(&[("s1", text)], "");
    ran.says(0, &["for them: KAFKA_MIN_INSYNC_REPLICAS", "without CFG_: KAFKA_CFG_NUM_PARTITIONS"]);
    let wanted = json!({
        "num.partitions": 4, "offsets.topic.replication.factor": 1,
        "share.coordinator.state.topic.min.isr": 1, "share.coordinator.state.topic.replication.factor": 1,
        "transaction.state.log.min.isr": 2, "transaction.state.log.replication.factor": 3
    });
    assert_eq!(cluster(&folder)["settings"], wanted);
}

#[test]
fn a_compose_file_gives_its_kafka_services_and_their_release() {
    let files =
        [("s1", COMPOSE), (".env", "TAG=7.7.1"), ("common.env", "KAFKA_REPLICA_LAG_TIME_MAX_MS=10000")];
    let (folder, ran) = new(&files, "");
    ran.says(0, &["Kafka 3.7.2 with KRaft: 2 brokers", "servers: setup, ui", "by default: spare"]);
    let cluster = cluster(&folder);
    assert_eq!(
        cluster["settings"],
        json!({ "min.insync.replicas": 2, "offsets.topic.replication.factor": 3, "transaction.state.log.replication.factor": 3 })
    );
    let lag = |millis: u32| json!({ "replica.lag.time.max.ms": millis });
    assert_eq!(cluster["brokers"], json!({ "broker-0": lag(10_000), "broker-1": lag(20_000) }));
    assert_eq!(cluster["controllers"], 1);
    assert_eq!(cluster["controller_settings"], json!({ "broker.session.timeout.ms": 7000 }));
    assert!(!format!("{cluster}{}", ran.errors).contains("hunter2"));
    let unset = COMPOSE.replace("KAFKA_LISTENERS", "KAFKA_LOG_RETENTION_HOURS");
    new(&[("s1", &unset), files[1], files[2]], "")
        .1
        .says(2, &["s1:19: the value of `KAFKA_LOG_RETENTION_HOURS`"]);
    let mixed = COMPOSE.replacen("${TAG}", "7.6.0", 1);
    new(&[("s1", &mixed), files[1], files[2]], "")
        .1
        .says(2, &["this node runs Kafka 3.7.2", "`cluster.eras`"]);
    new(&files[..2], "").1.says(2, &["s1:10: common.env: there is no such file"]);
}

#[test]
fn one_service_is_one_node_but_a_part_of_a_service_describes_all_brokers() {
    new(&[("s1", "services:\n  kafka:\n    image: apache/kafka:3.8.0")], "")
        .1
        .says(0, &["3.8.0 with KRaft: 1 broker,"]);
    let (folder, ran) = new(&[("s1", "    environment:\n      KAFKA_MIN_INSYNC_REPLICAS: 2")], "");
    ran.says(0, &["3 brokers"]);
    assert_eq!(cluster(&folder)["settings"], json!({ "min.insync.replicas": 2 }));
}

#[test]
fn strimzis_resources_give_the_nodes_the_settings_and_the_topics() {
    let (folder, ran) = new(&[("s1", KAFKA), ("s2", POOLS)], "");
    ran.says(
        0,
        &["Kafka 3.9.0 with KRaft: 2 brokers in 2 racks, 4 partitions", "jvmOptions", "Secret admin"],
    );
    ran.says(
        0,
        &["Strimzi, and not copied: broker.session.timeout.ms", "another cluster: KafkaNodePool other"],
    );
    let cluster = cluster(&folder);
    let config = json!({ "controller.quorum.fetch.timeout.ms": 3000, "min.insync.replicas": 2 });
    assert_eq!((&cluster["controllers"], &cluster["controller_settings"]), (&json!(1), &config));
    assert_eq!(cluster["settings"]["log.dirs"], "/var/lib/kafka/data-0,/var/lib/kafka/data-1");
    assert_eq!(cluster["settings"]["metadata.log.dir"], "/var/lib/kafka/data-1");
    assert_eq!(cluster["features"], json!({ "metadata.version": "3.8-IV0" }));
    let topic = json!({ "partitions": 4, "replication-factor": 2, "retention.ms": 7_200_000 });
    assert_eq!(cluster["topics"], json!({ "events-2024": topic }));
    new(&[("s1", KAFKA)], "").1.says(2, &["s1:2: the `KafkaNodePool` resources of this cluster are missing"]);
    new(&[("s1", POOLS)], "").1.says(2, &["s1:4: the `Kafka` resource of this node pool is missing"]);
    let with_zookeeper = format!("{KAFKA}    replicas: 4\n  zookeeper: {{ replicas: 3 }}");
    new(&[("s1", &with_zookeeper)], "").1.says(0, &["3.9.0 with ZooKeeper: 4 brokers"]);
}

#[test]
fn a_file_from_which_nothing_is_understood_is_refused() {
    for (text, error) in [
        ("Dear colleague,\nhere is the file.", "s1 has no settings"),
        ("KAFKA_HEAP_OPTS=-Xmx1G", "s1 has no settings"),
        ("spring.kafka.producer.acks=all", "s1 has the settings of a Spring application"),
        ("bootstrap.servers=a:1\nrequest.timeout.ms=1000", "s1 has the settings of a client"),
        ("services:\n  db:\n    image: postgres", "s1 describes no Kafka server"),
        ("kind: StatefulSet", "s1 describes no Kafka server"),
        ("services:\n  a: [hunter2\n  b: 1", "s1:3: this is not valid YAML"),
    ] {
        let (folder, ran) = new(&[("s1", text)], "");
        assert!(!ran.says(2, &[error]).errors.contains("hunter2"));
        assert_eq!(folder.read("x.json"), None);
    }
    new(&[("p", "spring.kafka.consumer.group-id=a")], "--producer-properties p")
        .1
        .says(2, &["p has no settings"]);
}

#[test]
fn every_variable_of_a_docker_command_is_read() {
    for command in [
        "docker run --env KAFKA_MIN_INSYNC_REPLICAS=2 -e KAFKA_NUM_PARTITIONS=4 apache/kafka",
        "docker run --env=KAFKA_MIN_INSYNC_REPLICAS=2 --env KAFKA_NUM_PARTITIONS=4 apache/kafka",
        "docker run -e TZ -e KAFKA_MIN_INSYNC_REPLICAS=2 -e KAFKA_NUM_PARTITIONS=4 apache/kafka",
    ] {
        let (folder, ran) = new(&[("s1", command)], "");
        ran.says(0, &[]);
        let settings = &cluster(&folder)["settings"];
        assert_eq!([&settings["min.insync.replicas"], &settings["num.partitions"]], [2, 4], "{command}");
    }
}

#[test]
fn a_mounted_file_is_read_as_the_image_reads_it() {
    for (image, mount, command, partitions) in [
        ("bitnami/kafka", "./server.properties:/bitnami/kafka/config/server.properties", "", 4),
        ("apache/kafka", "./:/mnt/shared/config", "", 2),
        ("apache/kafka", "./server.properties:/own.properties", "kafka-server-start.sh /own.properties", 4),
    ] {
        let command = if command.is_empty() { String::new() } else { format!("\n    command: {command}") };
        let compose = format!(
            "services:\n  kafka:\n    image: {image}:3.9.0\n    environment: [KAFKA_NUM_PARTITIONS=2]\n    \
             volumes: ['{mount}']{command}"
        );
        let file = "num.partitions=4\nlog.retention.hours=48\nssl.key.password=hunter2";
        let (folder, ran) = new(&[("s1", &compose), ("server.properties", file)], "");
        ran.says(0, &[]);
        let settings = &cluster(&folder)["settings"];
        assert_eq!(
            [&settings["num.partitions"], &settings["log.retention.hours"]],
            [partitions, 48],
            "{mount}"
        );
        assert!(!format!("{settings}{}", ran.errors).contains("hunter2"));
    }
}

#[test]
fn the_overrides_of_a_command_are_read_and_an_unknown_mounted_file_is_refused() {
    let compose = "services:\n  kafka:\n    image: quay.io/strimzi/kafka:0.45.0-kafka-3.9.0\n    \
        environment: { KAFKA_NUM_PARTITIONS: 2, HOURS: 48 }\n    command: [sh, -c, 'bin/kafka-server-start.sh \
        config/server.properties --override num.partitions=4 --override log.retention.hours=$${HOURS}']";
    let (folder, ran) = new(&[("s1", compose)], "");
    ran.says(0, &[]);
    let settings = &cluster(&folder)["settings"];
    assert_eq!([&settings["num.partitions"], &settings["log.retention.hours"]], [4, 48]);
    let mounted = format!("{compose}\n    volumes: [./own:/opt/kafka/config/server.properties]");
    new(&[("s1", &mounted)], "").1.says(2, &["s1:6: the settings in this volume are not read"]);
}

#[test]
fn the_file_keeps_the_notes_for_the_report() {
    let (folder, ran) = new(&[("s1", "num.partitions=2\nlisteners=${LISTENERS}")], "");
    ran.says(0, &["listeners"]);
    assert!(folder.read("x.json").expect("the file exists").contains("\"Note: s1"));
}

#[test]
fn a_single_node_keeps_the_default_replication_factor_with_which_no_group_can_work() {
    let compose = "services:\n  kafka:\n    image: apache/kafka:3.9.0\n    environment:\n      KAFKA_NODE_ID: 1\n      \
        KAFKA_PROCESS_ROLES: broker,controller\n      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka:9093";
    let (folder, ran) = new(&[("s1", compose)], "--consumers 1");
    ran.says(0, &["__consumer_offsets", "acks=all", "--consumer-properties"]);
    assert_eq!(cluster(&folder)["settings"]["offsets.topic.replication.factor"], 3);
}

#[test]
fn the_other_internal_topics_keep_their_defaults_too() {
    let compose = "services:\n  kafka:\n    image: apache/kafka:4.2.0\n    environment:\n      KAFKA_NODE_ID: 1\n      \
        KAFKA_PROCESS_ROLES: broker,controller\n      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka:9093";
    // Without any setting, the image uses its own `server.properties`.
    for (compose, factor) in [(compose, "3"), ("services:\n  kafka:\n    image: apache/kafka:4.2.0", "1")] {
        let (folder, ran) = new(&[("s1", compose)], "");
        ran.says(0, &[]);
        for setting in
            ["transaction.state.log.replication.factor", "share.coordinator.state.topic.replication.factor"]
        {
            assert_eq!(
                cluster(&folder)["settings"][setting].to_string().trim_matches('"'),
                factor,
                "{setting}"
            );
        }
    }
}

#[test]
fn the_override_file_is_merged_as_compose_does() {
    let compose = "services:\n  kafka:\n    image: apache/kafka:3.9.0\n    environment:\n      KAFKA_NODE_ID: 1\n      \
        KAFKA_PROCESS_ROLES: broker,controller\n      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka:9093\n      \
        KAFKA_NUM_PARTITIONS: 2\n      KAFKA_LOG_RETENTION_HOURS: 48\n      KAFKA_MESSAGE_MAX_BYTES: 5000";
    let other = "services:\n  kafka:\n    environment:\n      KAFKA_LOG_RETENTION_HOURS: 777\n      \
        KAFKA_MESSAGE_MAX_BYTES: !reset null";
    for options in ["compose.yaml", "compose.yaml --server-properties compose.override.yml"] {
        let files = [("compose.yaml", compose), ("compose.override.yml", other)];
        let (folder, ran) = new(&files, &format!("--server-properties {options}"));
        ran.says(0, &["compose.override.yml is merged"]);
        let settings = cluster(&folder)["settings"].to_string().replace('"', "");
        assert!(settings.contains("hours:777") && settings.contains("num.partitions:2"), "{settings}");
        assert!(!settings.contains("message.max.bytes"), "{settings}");
    }
}

#[test]
fn storage_that_does_not_last_is_a_risk() {
    let risks = |files: &[(&str, &str)]| {
        let (folder, ran) = new(files, "");
        ran.says(0, &[]);
        let file = folder.read("x.json").expect("the file exists");
        file.lines().filter(|line| line.contains("\"Risk: ")).collect::<String>()
    };
    let pools = POOLS.replace("{ id: 0 }", "{ id: 0, type: ephemeral }");
    assert!(risks(&[("s1", KAFKA), ("s2", &pools)]).contains("With ephemeral storage, a pod"));
    assert_eq!(risks(&[("s1", KAFKA), ("s2", POOLS)]), "");
    let with_zookeeper = "kind: Kafka\nspec:\n  kafka: { version: 3.5.0, replicas: 1 }\n  \
        zookeeper: { replicas: 1, storage: { type: ephemeral } }\n";
    let found = risks(&[("s1", with_zookeeper)]);
    assert!(found.contains("ZooKeeper loses") && found.contains("fewer than three servers"), "{found}");
    assert!(risks(&[("s1", "log.dirs=/tmp/kafka-logs")]).contains("is in /tmp"));
    assert_eq!(risks(&[("s1", "log.dirs=/tmpfiles/kafka")]), "");
    let compose = |mount: &str| {
        format!(
            "services:\n  kafka:\n    image: apache/kafka:3.9.0\n    tmpfs: {mount}\n    environment: \
             {{ KAFKA_NODE_ID: 1, KAFKA_PROCESS_ROLES: 'broker,controller', KAFKA_LOG_DIRS: /data/logs }}\n"
        )
    };
    assert!(risks(&[("s1", &compose("/data:size=1g"))]).contains("on a tmpfs"));
    assert_eq!(risks(&[("s1", &compose("/run"))]), "");
}
