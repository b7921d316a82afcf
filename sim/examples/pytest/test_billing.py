"""Tests the billing service with and without its bug, on a healthy cluster and under a fault."""

import pytest
from confluent_kafka import KafkaException, Producer
from trial_kafka import Options

import billing

ORDERS = [f"order-{number}" for number in range(1, 6)]


@pytest.fixture
def trial_options():
    """Saves 3 s each time that the service joins its group."""
    return Options(arguments=["--set", "group.initial.rebalance.delay.ms=0"])


@pytest.fixture(autouse=True)
def orders(trial):
    """Creates both topics, writes the orders, and reports them as acknowledged."""
    trial.steps(
        {"create_topic": {"topic": "orders", "partitions": 1, "replication-factor": 3}},
        {"create_topic": {"topic": "invoices", "partitions": 1, "replication-factor": 3}},
    )
    errors = []
    producer = Producer({"bootstrap.servers": trial.bootstrap_servers, "client.id": "shop"})
    for order in ORDERS:
        producer.produce("orders", "one book", key=order, on_delivery=lambda error, _: errors.append(error))
    producer.flush(30)
    producer.close()
    assert errors == [None] * len(ORDERS)
    trial.report(acknowledged=ORDERS)


def run_billing(trial, commit_first):
    billing.run(trial.bootstrap_servers, lambda order: trial.report(processed=[order]), commit_first=commit_first)


def run_billing_through_an_outage(trial, commit_first):
    """Drops the service's Produce requests until it gives up, and then restarts it on a healthy cluster."""
    trial.steps({"drop": {"api": "Produce", "from": "client:billing"}})
    with pytest.raises(KafkaException):
        run_billing(trial, commit_first)
    trial.steps({"release": "all"})
    run_billing(trial, commit_first)


def test_a_healthy_cluster_hides_the_bug(trial):
    run_billing(trial, commit_first=True)
    assert trial.verdict()["application"]["processed"] == len(ORDERS)


def test_committing_first_loses_an_order_in_an_outage(trial):
    run_billing_through_an_outage(trial, commit_first=True)
    verdict = trial.verdict()
    print(*verdict["summary"], sep="\n")
    assert not verdict["ok"]
    assert verdict["application"]["lost"] == ["order-1"]
    # Kafka still has every record. Only the service skipped one.
    assert verdict["records"]["lost"] == []
    # This test expects the loss. Without a reset, the verdict would fail it.
    trial.reset()


def test_committing_last_bills_every_order_in_an_outage(trial):
    run_billing_through_an_outage(trial, commit_first=False)
    assert trial.verdict()["application"]["processed"] == len(ORDERS)
    assert trial.verdict()["application"]["repeated"] == []
