"""Books each record of `payments` in PostgreSQL, and adds it to an account.

The bug: a payment that Kafka delivers again is booked again. With FIXED=1, the service notes what it has booked.
"""

import json
import os

import psycopg
from confluent_kafka import Consumer

FIXED = os.environ.get("FIXED") == "1"
database = psycopg.connect(autocommit=True)
consumer = Consumer(
    {
        "bootstrap.servers": os.environ["BOOTSTRAP_SERVERS"],
        "group.id": "ledger",
        "auto.offset.reset": "earliest",
        "enable.auto.commit": False,
    }
)


def book(payment: str, cents: int) -> None:
    with database.transaction():
        if FIXED and not database.execute("insert into booked values (%s) on conflict do nothing", [payment]).rowcount:
            return
        database.execute("insert into bookings values (%s, %s)", [payment, cents])
        database.execute("update account set cents = cents + %s", [cents])


consumer.subscribe(["payments"])
while True:
    values = [record.value() for record in consumer.consume(20, timeout=0.5) if not record.error()]
    for fields in map(json.loads, filter(None, values)):
        book(fields["id"], fields["cents"])
    if values:
        consumer.commit(asynchronous=False)
