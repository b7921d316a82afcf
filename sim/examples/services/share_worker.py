"""Copies `orders` to `invoices` as a member of a share group. With `bug`, it accepts each order before it writes."""

import os
import sys
import time

from confluent_kafka import AcknowledgeType, KafkaError, Producer, ShareConsumer

ACCEPTS_FIRST = sys.argv[1] == "bug"
SERVERS = os.environ["BOOTSTRAP_SERVERS"]
consumer = ShareConsumer(
    {"bootstrap.servers": SERVERS, "group.id": "billing", "share.acknowledgement.mode": "explicit"}
)
producer = Producer({"bootstrap.servers": SERVERS, "acks": "all"})
results: list[KafkaError | None] = []

consumer.subscribe(["orders"])
while True:
    orders = [order for order in consumer.poll(1.0) if order.error() is None]
    if not orders:
        continue
    if ACCEPTS_FIRST:
        for order in orders:
            consumer.acknowledge(order, AcknowledgeType.ACCEPT)
        consumer.commit_sync()
    time.sleep(0.05)  # the work
    for order in orders:
        producer.produce("invoices", order.value(), order.key(), on_delivery=lambda e, _: results.append(e))
    producer.flush()
    if not ACCEPTS_FIRST:
        # A release counts towards the delivery limit, so the service waits before it tries again.
        has_failed = any(results)
        time.sleep(5 if has_failed else 0)
        for order in orders:
            consumer.acknowledge(order, AcknowledgeType.RELEASE if has_failed else AcknowledgeType.ACCEPT)
        consumer.commit_sync()
    results.clear()
