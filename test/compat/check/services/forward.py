"""Copies orders to receipts, and exits on a delivery error. Variants: poll (commits unsent receipts), flush."""

import sys

from confluent_kafka import Consumer, KafkaError, Message, Producer
from service import CLIENT, CONSUMER, VARIANT

failures: list[KafkaError] = []


def on_delivery(error: KafkaError | None, _: Message) -> None:
    if error is not None:
        failures.append(error)


producer = Producer(CLIENT)
consumer = Consumer(CONSUMER)
consumer.subscribe(["orders"])
while True:
    messages = [message for message in consumer.consume(100, 0.1) if not message.error()]
    for message in messages:
        producer.produce("receipts", key=message.key(), value=message.value(), on_delivery=on_delivery)
    if VARIANT == "flush":
        producer.flush()
    else:
        producer.poll(0)
    if failures:
        sys.exit(f"cannot write a receipt: {failures[0]}")
    for last in {message.partition(): message for message in messages}.values():
        consumer.commit(last)
