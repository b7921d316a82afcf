//! Tests that `trial init` names each advertised listener that a service cannot use, and no other.

use super::init::{assert_has, draft_of};

const FINDING: &str = "an advertised listener that";

/// The usual pair of listeners: one for containers, and one for the machine.
const USUAL: &str = "INNER://kafka:19092,OUTER://localhost:9092";

/// Returns the draft for a broker and a service, each with further keys.
fn draft(advertised: &str, of_broker: &str, bootstrap: &str, of_service: &str) -> String {
    let compose = format!(
        "services:
  kafka:
    image: apache/kafka:4.1.0
    environment:
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_LISTENERS: INNER://:19092,OUTER://:9092,CONTROLLER://:9093
      KAFKA_ADVERTISED_LISTENERS: {advertised}
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
    {of_broker}
  app:
    image: app
    environment: {{ KAFKA_BOOTSTRAP_SERVERS: '{bootstrap}' }}
    {of_service}
"
    );
    draft_of(&[("compose.yaml", &compose)])
}

const PUBLISHED: &str = "ports: ['9092:9092']";
const ON_HOST: &str = "network_mode: host";
const GATEWAY: &str = "extra_hosts: ['host.docker.internal:host-gateway']";
const VIA_HOST: &str = "INNER://kafka:19092,OUTER://host.docker.internal:9092";

#[test]
fn each_obstacle_is_named_with_the_line_of_its_listener() {
    for (advertised, of_broker, bootstrap, of_service, reason) in [
        (
            USUAL,
            PUBLISHED,
            "kafka:9092",
            "",
            "the container itself. Use kafka:19092, which is the listener INNER",
        ),
        (USUAL, PUBLISHED, "localhost:9092", "", "the container itself"),
        ("INNER://127.0.0.1:19092", "", "kafka:19092", "", "the container itself. Advertise the name"),
        ("INNER://broker:19092", "", "kafka:19092", "", "No container has that name"),
        ("INNER://kafka:29092", "", "kafka:19092", "", "kafka has no listener at the port 29092"),
        ("INNER://kafka:9093", "", "kafka:19092", "", "the listener CONTROLLER, which is for controllers"),
        ("INNER://0.0.0.0:19092", "", "kafka:19092", "", "refuses to start"),
        ("OUTER://kafka.example.com:9092", PUBLISHED, "kafka:9092", "", "only where DNS has"),
        ("OUTER://192.168.1.5:9092", "", "kafka:9092", "", "no container publishes that port"),
        ("OUTER://kafka:9092", PUBLISHED, "localhost:9092", ON_HOST, "Only containers resolve that name"),
        ("OUTER://:9092", PUBLISHED, "localhost:9092", ON_HOST, "Only containers resolve that name"),
        (USUAL, "ports: ['29092:9092']", "localhost:29092", ON_HOST, "no container publishes that port"),
        (VIA_HOST, "", "kafka:9092", GATEWAY, "no container publishes that port"),
        (VIA_HOST, PUBLISHED, "kafka:9092", "", "only with `extra_hosts"),
        (USUAL, ON_HOST, "host.docker.internal:9092", GATEWAY, "the container itself"),
        (USUAL, "", "kafka:9093", "", "does not advertise to clients"),
    ] {
        let draft = draft(advertised, of_broker, bootstrap, of_service);
        let finding = "# Your own Kafka has an advertised listener that app cannot use";
        assert_has(&draft, &[finding, "KAFKA_ADVERTISED_LISTENERS at ", "compose.yaml:7", reason]);
    }
}

#[test]
fn a_listener_that_works_is_not_named() {
    for (advertised, of_broker, bootstrap, of_service) in [
        (USUAL, PUBLISHED, "kafka:19092", ""),
        (USUAL, PUBLISHED, "PLAINTEXT://kafka:19092", ""),
        (USUAL, PUBLISHED, "localhost:9092", ON_HOST),
        (USUAL, ON_HOST, "localhost:9092", ON_HOST),
        (USUAL, "", "kafka:9092", "network_mode: service:kafka"),
        (USUAL, "", "localhost:9092", "network_mode: service:kafka"),
        (USUAL, PUBLISHED, "production.example.com:9092", ""),
        ("INNER://:19092", "", "kafka:19092", ""),
        ("INNER://broker:19092", "hostname: broker", "kafka:19092", ""),
        ("INNER://broker:19092", "networks: { default: { aliases: [broker] } }", "kafka:19092", ""),
        ("INNER://10.5.0.2:19092", "networks: { default: { ipv4_address: 10.5.0.2 } }", "kafka:19092", ""),
        ("INNER://${HOST}:19092", "", "kafka:19092", ""),
        ("OUTER://192.168.1.5:9092", PUBLISHED, "kafka:9092", ""),
        ("OUTER://outer:9092", PUBLISHED, "kafka:9092", "extra_hosts: { outer: host-gateway }"),
        (VIA_HOST, PUBLISHED, "kafka:9092", GATEWAY),
        (VIA_HOST, PUBLISHED, "host.docker.internal:9092", ""),
    ] {
        let draft = draft(advertised, of_broker, bootstrap, of_service);
        assert!(!draft.contains(FINDING), "{advertised}, {of_broker}, {bootstrap}, {of_service}:\n{draft}");
    }
}

#[test]
fn the_listeners_of_an_image_without_settings_advertise_localhost() {
    for image in ["apache/kafka:4.1.0", "confluentinc/confluent-local:7.6.0"] {
        let compose = format!(
            "services:\n  kafka: {{ image: '{image}' }}\n  app: {{ image: app, environment: [BROKERS=kafka:9092] }}"
        );
        assert_has(&draft_of(&[("compose.yaml", &compose)]), &[FINDING, "advertises as localhost:9092"]);
    }
}

#[test]
fn every_broker_counts_and_a_proxy_may_lead_to_any() {
    let with_second = |advertised: &str| {
        let compose = format!(
            "services:
  one: {{ image: bitnami/kafka:3.9, environment: ['KAFKA_CFG_ADVERTISED_LISTENERS=PLAINTEXT://one:9092'] }}
  two: {{ image: bitnami/kafka:3.9, environment: ['KAFKA_CFG_ADVERTISED_LISTENERS=PLAINTEXT://{advertised}'] }}
  proxy: {{ image: haproxy }}
  app: {{ image: app, environment: ['KAFKA_BROKERS=one:9092'] }}"
        );
        draft_of(&[("compose.yaml", &compose)])
    };
    assert_has(&with_second("one:9092"), &["which two advertises as one:9092", "That leads to one"]);
    assert!(!with_second("two:9092").contains(FINDING) && !with_second("proxy:9000").contains(FINDING));
}
