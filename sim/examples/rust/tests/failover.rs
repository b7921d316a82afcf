//! Tests that a record written with rskafka survives the failure of its leader.

mod trial;

use rskafka::client::ClientBuilder;
use rskafka::client::partition::{Compression, UnknownTopicHandling};
use rskafka::record::Record;
use serde_json::json;
use trial::Trial;

#[tokio::test]
async fn a_record_survives_a_killed_leader() -> Result<(), Box<dyn std::error::Error>> {
    let trial = Trial::start();
    trial.steps(json!([{"create_topic": {"topic": "orders", "partitions": 1, "replication-factor": 3}}]));
    let client = ClientBuilder::new(trial.bootstrap_servers.clone()).build().await?;
    let orders = client.partition_client("orders", 0, UnknownTopicHandling::Retry).await?;
    let order = Record {
        key: Some(b"order-1".to_vec()),
        value: Some(b"one book".to_vec()),
        headers: Default::default(),
        timestamp: Default::default(),
    };
    orders.produce(vec![order.clone()], Compression::NoCompression).await?;

    // The controller elects a new leader when the broker's session expires after 9 s. `skip` avoids that wait.
    trial.steps(json!([{"kill": "leader of orders-0"}, {"skip": "15s"}]));

    let (records, _high_watermark) = orders.fetch_records(0, 1..1_000_000, 1_000).await?;
    assert_eq!(records.into_iter().map(|fetched| fetched.record).collect::<Vec<_>>(), [order]);
    let verdict = trial.verdict();
    assert_eq!(verdict["ok"], true, "{}", verdict["summary"]);
    assert_eq!(verdict["records"]["acknowledged"], 1);
    Ok(())
}
