//! Tests what the call scripts cannot show of the admin client: other releases, the faults of its own node, the
//! properties, and saved calls.

use super::{assert_fails, orders};
use std::future::poll_fn;
use std::pin::pin;
use std::task::Poll;
use std::time::Duration;
use trial::Cluster;
use trial::clients::{
    AclBinding, AclBindingFilter, AclOperation, Admin, AlterConfigOp, ConfigResource, Consumer, ElectionType,
    Error, ErrorKind, IsolationLevel, NewTopic, OffsetSpec, ProducerRecord, ResourceType,
};

const SECOND: Duration = Duration::from_secs(1);

async fn end_offset(admin: &Admin, of: &str) -> Result<i64, Error> {
    Ok(admin.list_offsets([(of, OffsetSpec::Latest)], IsolationLevel::ReadUncommitted).await?[of].offset)
}

fn write(cluster: &mut Cluster, to: &str, count: usize) {
    let producer = cluster.kafka().producer().create().unwrap();
    for number in 0..count {
        cluster.block_on(producer.send(ProducerRecord::new(to, format!("m{number}")))).unwrap();
    }
}

/// Returns a member of `billing` that gets one record with each `poll`.
fn member(cluster: &mut Cluster, reset: &str) -> Consumer {
    let settings = cluster.kafka().consumer("billing").set("auto.offset.reset", reset);
    settings.set("enable.auto.commit", false).set("max.poll.records", 1).subscribe(["orders"])
}

fn read_and_commit(cluster: &mut Cluster, consumer: &Consumer) -> i64 {
    let records = cluster.block_on(consumer.poll(30 * SECOND)).unwrap();
    cluster.block_on(consumer.commit_sync()).unwrap();
    records[0].offset()
}

#[test]
fn a_refused_login_fails_a_call_before_its_timeout() {
    trial::cluster().era("4.4").seeds(0..2).check(|cluster| {
        let kafka = cluster.kafka();
        let first = kafka.admin_as("shop");
        assert!(cluster.block_on(first.describe_cluster()).is_ok());
        cluster.step(r#"{ "invalidate_password": "shop" }"#);
        let (second, began) = (kafka.admin_as("shop"), kafka.now());
        let refused = cluster.block_on(second.describe_cluster()).unwrap_err();
        assert_eq!(refused.class(), "SaslAuthenticationException");
        assert!(kafka.now() - began < SECOND);
        cluster.step(r#"{ "restore_password": "shop" }"#);
        cluster.block_on(kafka.sleep(SECOND));
        assert!(cluster.block_on(second.describe_cluster()).is_ok());
    });
}

#[test]
fn an_older_broker_gets_the_older_api() {
    for release in ["0.11.0", "2.4", "3.9"] {
        trial::cluster().era(release).seeds(0..2).check(|cluster| {
            let admin = cluster.kafka().admin();
            cluster.block_on(admin.create_topics([NewTopic::with_assignment("orders", &[&[2, 1]])])).unwrap();
            write(cluster, "orders", 2);
            let described = cluster.block_on(admin.describe_topics(["orders"])).unwrap();
            let state = &described["orders"].partitions[0];
            assert_eq!((state.leader, &state.replicas[..], &state.elr), (Some(2), &[2, 1][..], &None));
            let described = cluster.block_on(admin.describe_cluster()).unwrap();
            assert_eq!(Vec::from_iter(described.nodes.iter().map(|node| node.id)), [0, 1, 2]);
            assert_eq!(described.controller, Some(0));
            assert_eq!(cluster.block_on(end_offset(&admin, "orders-0")), Ok(2));

            let consumer = member(cluster, "earliest");
            assert_eq!(read_and_commit(cluster, &consumer), 0);
            let groups = cluster.block_on(admin.describe_consumer_groups(["billing", "other"])).unwrap();
            assert_eq!(groups["billing"].members[0].assignment, ["orders-0"]);
            assert_eq!((groups["billing"].state, groups["other"].state), ("Stable", "Dead"));
            let listed = cluster.block_on(admin.list_groups()).unwrap();
            assert_eq!(listed[0].state, (release == "3.9").then_some("Stable"));
            assert_eq!(
                cluster.block_on(admin.list_consumer_group_offsets("billing")).unwrap()["orders-0"],
                1
            );
        });
    }
}

#[test]
fn a_release_without_the_api_or_its_version_is_unsupported() {
    trial::cluster().era("2.2").topic("orders", 1, 3).check(|cluster| {
        let admin = cluster.kafka().admin();
        let newest = [("orders-0", OffsetSpec::MaxTimestamp)];
        let change = [("retention.ms", AlterConfigOp::Delete)];
        let results = cluster.block_on(async {
            [
                admin.create_topics([NewTopic::new("t", -1, 1)]).await,
                admin.list_offsets(newest, IsolationLevel::ReadUncommitted).await.map(drop),
                admin.incremental_alter_configs(ConfigResource::Topic("orders".into()), change).await,
                admin.describe_configs(ConfigResource::Group("billing".into())).await.map(drop),
                admin.remove_members_from_consumer_group("billing", ["one"]).await,
                admin.delete_consumer_group_offsets("billing", ["orders-0"]).await,
                admin.elect_leaders(ElectionType::Unclean, ["orders-0"]).await,
                admin.list_partition_reassignments().await.map(drop),
                admin.list_transactions().await.map(drop),
                admin.describe_producers("orders-0").await.map(drop),
            ]
        });
        assert_eq!(
            results.map(|result| result.map_err(|error| error.kind())),
            [Err(ErrorKind::UnsupportedVersion); 10]
        );
    });
}

#[test]
fn a_call_follows_the_controller_of_a_zookeeper_cluster() {
    trial::cluster().era("3.9").seeds(0..3).check(|cluster| {
        let admin = cluster.kafka().admin();
        cluster.block_on(admin.create_topics([NewTopic::new("a", 1, 3)])).unwrap();
        cluster.step(r#"{"delete_znode": "/controller"}"#);
        cluster.kill("broker-0");
        cluster.block_on(admin.create_topics([NewTopic::with_assignment("b", &[&[1, 2]])])).unwrap();
        assert_eq!(cluster.now().replicas("b-0"), ["broker-1", "broker-2"]);
    });
}

#[test]
fn a_call_that_is_cut_off_times_out_and_holds_up_no_other() {
    orders().seeds(0..2).check(|cluster| {
        let (kafka, admin) = (cluster.kafka(), cluster.kafka().admin());
        cluster.block_on(admin.create_topics([NewTopic::with_assignment("other", &[&[1]])])).unwrap();
        cluster.run_for(SECOND);
        assert_eq!(cluster.block_on(end_offset(&admin, "other-0")), Ok(0));
        cluster.cut(&admin, "broker-0");
        let start = kafka.now();
        let failed = cluster.block_on(async {
            let mut stuck = pin!(admin.describe_configs(ConfigResource::Broker(0)));
            assert!(poll_fn(|context| Poll::Ready(stuck.as_mut().poll(context))).await.is_pending());
            assert_eq!(end_offset(&admin, "other-0").await, Ok(0));
            assert!(kafka.now() - start < SECOND);
            stuck.await
        });
        assert_eq!(failed.unwrap_err().kind(), ErrorKind::Timeout);
        assert_eq!((kafka.now() - start).as_secs(), 60);
    });
}

#[test]
fn a_retry_after_a_lost_response_finds_its_own_topic() {
    orders().check(|cluster| {
        let admin = cluster.kafka().admin();
        cluster
            .step(r#"{"drop": {"api": "CreateTopics", "from": "test-admin", "response": true, "count": 1}}"#);
        let created = cluster.block_on(admin.create_topics([NewTopic::new("t", 1, 3)]));
        assert_eq!(created.unwrap_err().kind(), ErrorKind::TopicExists);
    });
}

#[test]
fn the_call_of_a_killed_application_is_not_retried() {
    orders().check(|cluster| {
        cluster.application("setup", (), |kafka, ()| async move {
            let admin = kafka.admin();
            kafka.sleep(SECOND).await;
            Ok(admin.create_topics([NewTopic::new("t", 1, 3)]).await?)
        });
        cluster.run_for(SECOND / 2);
        cluster.isolate("setup");
        cluster.run_for(2 * SECOND);
        cluster.kill("setup");
        cluster.reconnect("setup");
        cluster.run_for(30 * SECOND);
        assert_eq!(cluster.now().topics(), ["orders"]);
        cluster.restart("setup");
        cluster.run_until(|now| now.topics().len() == 2);
    });
}

#[test]
fn records_that_an_admin_skips_or_deletes_are_not_lost() {
    orders().check(|cluster| {
        write(cluster, "orders", 6);
        let admin = cluster.kafka().admin();
        let first = member(cluster, "earliest");
        assert_eq!(read_and_commit(cluster, &first), 0);
        cluster.block_on(first.close()).unwrap();

        cluster.block_on(admin.alter_consumer_group_offsets("billing", [("orders-0", 3)])).unwrap();
        let second = member(cluster, "earliest");
        assert_eq!(read_and_commit(cluster, &second), 3);
        cluster.block_on(second.close()).unwrap();

        cluster.block_on(admin.delete_consumer_groups(["billing"])).unwrap();
        let third = member(cluster, "latest");
        assert!(cluster.block_on(third.poll(10 * SECOND)).unwrap().is_empty());
        cluster.block_on(third.commit_sync()).unwrap();
        assert_eq!(cluster.block_on(admin.list_consumer_group_offsets("billing")).unwrap()["orders-0"], 6);

        cluster.block_on(admin.delete_records("orders-0", 4)).unwrap();
        cluster.block_on(admin.delete_topics(["orders"])).unwrap();
        cluster.run_for(SECOND);
    });
}

#[test]
fn an_unclean_election_of_an_admin_permits_its_loss() {
    trial::cluster().era("4.4").topic_with_assignment("t", &[&[0, 1]]).check(|cluster| {
        cluster.expect_loss(&["m1"]);
        cluster.stop("broker-1");
        cluster.produce("t-0", "m1");
        cluster.run_until(|now| now.is_acked("m1"));
        cluster.stop("broker-0");
        cluster.start("broker-1");
        let admin = cluster.kafka().admin();
        cluster.block_on(admin.elect_leaders(ElectionType::Unclean, ["t-0"])).unwrap();
        assert_eq!(cluster.block_on(end_offset(&admin, "t-0")), Ok(0));
    });
}

#[test]
fn a_setting_that_trial_does_not_model_is_refused() {
    trial::cluster().era("3.9").topic("orders", 1, 3).check(|cluster| {
        const SETTING: &str = "message.downconversion.enable";
        let admin = cluster.kafka().admin();
        let change = [(SETTING, AlterConfigOp::Set("false".into()))];
        let results = cluster.block_on(async {
            [
                admin.create_topics([NewTopic::new("t", 1, 3).set(SETTING, false)]).await,
                admin.incremental_alter_configs(ConfigResource::Topic("orders".into()), change).await,
            ]
        });
        for result in results {
            let message = result.unwrap_err().to_string();
            assert!(message.contains(&format!("Trial does not simulate `{SETTING}=false`")), "{message}");
        }
    });
}

#[test]
fn the_stored_call_of_a_tool_still_plays() {
    let call = |step| serde_json::json!({"call": {"by": "operator", "method": {"admin": step}}});
    orders().check(|cluster| {
        cluster.step(call(serde_json::json!({"list_reassignments": []})));
        cluster.step(call(serde_json::json!({"describe_producers": "orders-0"})));
        cluster.step(call(serde_json::json!({"delete_topic": {"topic": "orders"}})));
        cluster.run_until(|now| now.topics().is_empty());
    });
}

#[test]
fn a_failure_with_every_kind_of_argument_replays() {
    let check =
        orders().set("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer");
    assert_fails(check, &["the end of the calls"], |cluster| {
        let admin = cluster.kafka().admin().with_timeout(20 * SECOND);
        let acl = AclBinding::deny("User:bob", AclOperation::Write, ResourceType::TransactionalId, "t");
        let change =
            [("retention.ms", AlterConfigOp::Set("5000".into())), ("segment.ms", AlterConfigOp::Delete)];
        cluster.kill("broker-2");
        let calls = async {
            admin.create_topics([NewTopic::new("t", -1, 2).set("segment.ms", 600_000)]).await?;
            admin.create_partitions("t", 2, &[&[0, 1]]).await?;
            admin.incremental_alter_configs(ConfigResource::Topic("t".into()), change).await?;
            admin.describe_configs(ConfigResource::DefaultBroker).await?;
            admin
                .list_offsets([("orders-0", OffsetSpec::ForTimestamp(7))], IsolationLevel::ReadCommitted)
                .await?;
            admin.alter_partition_reassignments([("t-1", Some(vec![1, 0]))]).await?;
            admin.create_acls([acl.clone()]).await?;
            admin.describe_acls(AclBindingFilter::default()).await?;
            assert_eq!(admin.delete_acls([acl.to_filter()]).await?, std::slice::from_ref(&acl));
            admin.list_topics().await
        };
        assert_eq!(cluster.block_on(calls).unwrap(), ["orders", "t"]);
        panic!("the end of the calls");
    });
}
