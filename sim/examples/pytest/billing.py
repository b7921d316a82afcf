"""A small service that reads orders and writes an invoice for each of them."""

from collections.abc import Callable

from confluent_kafka import Consumer, KafkaError, KafkaException, Message, Producer


def run(bootstrap_servers: str, on_billed: Callable[[str], None], *, commit_first: bool) -> None:
    """Bills orders up to the end of the topic, and calls `on_billed` with the id of each billed order.

    Raises `KafkaException` if an invoice cannot be written. The next run continues at the committed offset.

    `commit_first=True` is the bug: the offset of an order is committed before its invoice is written.
    """
    common = {"bootstrap.servers": bootstrap_servers, "client.id": "billing"}
    producer = Producer({**common, "acks": "all", "retries": 2})
    consumer = Consumer(
        {
            **common,
            "group.id": "billing",
            "enable.auto.commit": False,
            "auto.offset.reset": "earliest",
            "enable.partition.eof": True,
        }
    )
    try:
        consumer.subscribe(["orders"])
        while (order := next_order(consumer)) is not None:
            if commit_first:
                consumer.commit(message=order, asynchronous=False)
            order_id = (order.key() or b"").decode()
            write_invoice(producer, order_id)
            on_billed(order_id)
            if not commit_first:
                consumer.commit(message=order, asynchronous=False)
    finally:
        consumer.close()
        producer.close()


def next_order(consumer: Consumer) -> Message | None:
    """Waits for the next order. Returns `None` at the end of the topic, which has one partition."""
    while (message := consumer.poll(1)) is None:
        pass
    error = message.error()
    if error is None:
        return message
    if error.code() == KafkaError._PARTITION_EOF:
        return None
    raise KafkaException(error)


def write_invoice(producer: Producer, order_id: str) -> None:
    """Writes the invoice of an order, and waits for the acknowledgement."""
    errors: list[KafkaError | None] = []
    producer.produce("invoices", f"invoice for {order_id}", on_delivery=lambda error, _: errors.append(error))
    producer.flush()
    if errors[0] is not None:
        raise KafkaException(errors[0])
