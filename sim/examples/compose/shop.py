"""`PUT /orders/ID` stores an order in PostgreSQL, and announces it in the topic `placed`.

usage: shop.py api|relay

The bug is a dual write: the API commits the order, and then produces its record. With FIXED=1, it commits the order
together with a row in an outbox, which the relay sends.
"""

import os
import sys
import time
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler
from socketserver import TCPServer

import psycopg
from confluent_kafka import KafkaError, Producer

FIXED = os.environ.get("FIXED") == "1"
database = psycopg.connect(os.environ["DATABASE_URL"], autocommit=True)
producer = Producer({"bootstrap.servers": os.environ["BOOTSTRAP_SERVERS"], "enable.idempotence": True})


def announce(orders: list[str]) -> None:
    results: list[KafkaError | None] = []
    for order in orders:
        producer.produce("placed", order, on_delivery=lambda error, _: results.append(error))
    producer.flush()
    if any(results):
        sys.exit("an order was not announced")


class Api(BaseHTTPRequestHandler):
    def do_PUT(self) -> None:
        order = self.path.removeprefix("/orders/")
        try:
            with database.transaction():
                database.execute("insert into orders values (%s)", [order])
                if FIXED:
                    database.execute("insert into outbox values (%s)", [order])
        except psycopg.OperationalError as error:
            sys.exit(f"the database is gone: {error}")
        if not FIXED:
            announce([order])
        self.send_response_only(HTTPStatus.CREATED)
        self.end_headers()


def relay() -> None:
    while True:
        orders = [order for (order,) in database.execute("select id from outbox")]
        if orders:
            announce(orders)
            database.execute("delete from outbox where id = any(%s)", [orders])
        time.sleep(1)


if sys.argv[1] == "relay":
    relay()
else:
    TCPServer.allow_reuse_address = True
    TCPServer(("", 8080), Api).serve_forever()
