//! Tests that `trial init` turns a project's files into a system file, and that `trial new` reads Spring's too.

use crate::new_files::{cluster, new};
use serde_json::json;
use std::path::Path;
use std::process::Command;

fn write(root: &Path, files: &[(&str, &str)]) {
    for (name, text) in files {
        let path = root.join(name);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, text).unwrap();
    }
}

fn trial(root: &Path, arguments: &[&str]) -> (i32, String) {
    let output =
        Command::new(env!("CARGO_BIN_EXE_trial")).args(arguments).current_dir(root).output().unwrap();
    (output.status.code().unwrap(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
}

/// Returns the system file for a project, after checking that it is YAML whose first gap `trial test` names.
fn draft_of(files: &[(&str, &str)]) -> String {
    let folder = tempfile::tempdir().unwrap();
    write(folder.path(), files);
    let (code, output) = trial(folder.path(), &["init"]);
    assert_eq!(code, 0, "{output}");
    let (code, output) = trial(folder.path(), &["test", "--system", "system.yaml"]);
    assert!(code == 2 && output.contains("still has <fill in"), "{output}");
    assert!(trial(folder.path(), &["init"]).1.contains("system.yaml already exists"));
    std::fs::read_to_string(folder.path().join("system.yaml")).unwrap()
}

#[track_caller]
fn assert_has(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "no `{part}` in:\n{text}");
    }
}

const COMPOSE: &str = r#"
services:
  zoo: { image: confluentinc/cp-zookeeper:7.5.0 }
  broker:
    image: confluentinc/cp-kafka:7.5.0
    environment: { KAFKA_ZOOKEEPER_CONNECT: "zoo:2181", KAFKA_BROKER_ID: 1 }
  topics: { image: confluentinc/cp-kafka:7.5.0, command: kafka-topics --create --topic audit }
  registry: { image: confluentinc/cp-schema-registry:7.5.0 }
  ui: { image: provectuslabs/kafka-ui, ports: ["8080:8080"] }
  mail: { image: mailhog/mailhog, ports: ["1025"] }
  db:
    image: postgres:16
    ports: ["${DB_PORT:-5433}:5432"]
    environment: { POSTGRES_USER: app, POSTGRES_DB: "${NAME}" }
    volumes: [./sql:/docker-entrypoint-initdb.d]
  web: { build: web }
  "worker\n#x":
    build: { context: worker }
    env_file: worker.env
    ports: ["3000:9092"]
    environment:
      - BROKERS=broker:29092
      - REGISTRY=http://registry:8081
      - SMTP_HOST=mail
      - INPUT_TOPIC=orders
      - "TEXT=it's \"a\"\nb: $(c)"
      - TOKEN=${OF_SHELL}
"#;

#[test]
fn a_compose_file_becomes_a_system_with_rewritten_addresses() {
    let draft = draft_of(&[
        ("compose.yaml", COMPOSE),
        (".env", "NAME=shop"),
        ("worker.env", "DATABASE_URL=postgres://app:x@db/shop\nSECRET=hunter2"),
        ("sql/1.sql", ""),
        ("web/package.json", "{}"),
        (
            "worker/package.json",
            r#"{"scripts": {"start": "node main.js"}, "dependencies": {"kafkajs": "2"}}"#,
        ),
        ("worker/Dockerfile", "FROM node\nENV PATH=/a MODE=\"a b\"\nCMD [\"npm\", \"start\"]"),
    ]);
    assert_has(
        &draft,
        &[
            "Replaced by Trial's own: broker, registry, zoo.",
            "era: 3.5  #",
            "their address: web, topics, ui.",
            "  db: { postgres: 5432, database: shop, user: app, init: [sql] }",
            "  registry: { registry: 8081 }",
            "  mail: { run: '<fill in: the command that starts mailhog/mailhog>', port: 1025 }",
            "  worker--x:  # first run in worker: npm install\n    run: 'node main.js'\n    directory: worker",
            "    port: 9100\n    env_file: [worker.env]",
            "MODE: 'a b'",
            "DATABASE_URL: postgres://app:x@127.0.0.1:5432/shop",
            "BROKERS: '{bootstrap}'",
            "REGISTRY: http://127.0.0.1:8081",
            "SMTP_HOST: 127.0.0.1",
            r#"TEXT: "it's \"a\"\nb: $(c)""#,
            "TOKEN: '<fill in: the value of OF_SHELL>'",
            "    topic: orders",
            "topics: [audit, orders]",
        ],
    );
    assert!(!draft.contains("hunter2") && !draft.contains("PATH"), "{draft}");
}

const SPRING: &str = "
spring:
  profiles.active: prod
  datasource: { url: 'jdbc:mysql://localhost:3307/shop', username: app, password: x }
  kafka:
    bootstrap-servers: ${BROKERS:localhost:29092}
    producer: { acks: all, batch-size: 32KB, properties: { linger.ms: 7 } }
    consumer: { auto-offset-reset: earliest, fetchMaxWait: 1s }
  cloud.stream.bindings: { bill-in-0.destination: orders, bill-out-0.destination: invoices }
http: { retries: 0 }
version: @project.version@
---
spring:
  config.activate.on-profile: test
  kafka.producer.acks: 0
";

#[test]
fn a_spring_project_gets_its_overrides_and_a_class_archive() {
    let resources = |name: &str| format!("billing/src/main/resources/{name}");
    let draft = draft_of(&[
        ("pom.xml", "spring-boot spring-kafka"),
        ("billing/pom.xml", "spring-boot-starter-web"),
        ("billing/target/billing-1.jar", "a"),
        (&resources("application.yml"), SPRING),
        (&resources("application-prod.properties"), "server.port=8085"),
    ]);
    assert_has(
        &draft,
        &[
            "  mysql: { mysql: 3307, database: shop, user: app, password: x }",
            "  SPRING_KAFKA_BOOTSTRAP_SERVERS: '{bootstrap}'",
            "  SPRING_DATASOURCE_URL: jdbc:mysql://127.0.0.1:3307/shop",
            "billing/target/billing-1.jar",
            "-XX:ArchiveClassesAtExit",
            "    port: 8085",
            "  - input:invoices:at-least-once",
        ],
    );
}

#[test]
fn a_directory_without_a_project_is_refused() {
    let folder = tempfile::tempdir().unwrap();
    let (code, output) = trial(folder.path(), &["init"]);
    assert!(code == 2 && output.contains("neither a Compose file nor a project"), "{output}");
    assert!(!folder.path().join("system.yaml").exists());
}

#[test]
fn new_reads_the_clients_of_spring_and_refuses_helm_values() {
    let helm = "broker:\n  replicaCount: 5\n  overrideConfiguration:\n    min.insync.replicas: 2\n";
    let files = [("application.yml", SPRING), ("values.yaml", helm)];
    let (folder, ran) =
        new(&files, "--producer-properties application.yml --consumer-properties application.yml");
    ran.says(0, &["these profiles are not active: test"]);
    let clients = &cluster(&folder)["clients"];
    assert_eq!(clients["producer-1"], json!({"acks": "all", "batch.size": 32768, "linger.ms": 7}));
    assert_has(
        &cluster(&folder).to_string(),
        &[r#""auto.offset.reset":"earliest""#, r#""fetch.max.wait.ms":1000"#],
    );
    new(&files, "--server-properties values.yaml").1.says(2, &["values.yaml:1", "nested YAML"]);
}
