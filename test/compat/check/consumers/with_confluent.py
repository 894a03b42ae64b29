"""Variants: default, store, and the same with the prefix kip848-."""

from confluent_kafka import Consumer
from work import SERVERS, VARIANT, work

stores = VARIANT.endswith("store")
consumer = Consumer(
    {
        "bootstrap.servers": SERVERS,
        "group.id": "billing",
        "group.protocol": "consumer" if VARIANT.startswith("kip848") else "classic",
        "enable.auto.offset.store": not stores,
        "auto.offset.reset": "earliest" if stores else "latest",
    }
)
consumer.subscribe(["orders"])
while True:
    message = consumer.poll(1)
    if message is None or message.error():
        continue
    work(message.key())
    if stores:
        consumer.store_offsets(message)
