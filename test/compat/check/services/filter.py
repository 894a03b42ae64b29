"""Copies two of three orders to receipts. Variants: ignore (never looks at delivery errors), exit."""

import json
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
    message = consumer.poll(1)
    if message is None or message.error():
        continue
    if json.loads(message.value())["index"] % 3 != 1:
        producer.produce("receipts", key=message.key(), value=message.value(), on_delivery=on_delivery)
        producer.flush()
    if VARIANT == "exit" and failures:
        sys.exit(f"cannot write a receipt: {failures[0]}")
    consumer.commit(message)
