"""Copies orders to receipts. Variants: default, outside (which commits the offset after the transaction)."""

import os
import time

from confluent_kafka import Consumer, Producer
from work import SERVERS, VARIANT

group = {"group.id": "billing", "auto.offset.reset": "earliest", "enable.auto.commit": False}
consumer = Consumer({"bootstrap.servers": SERVERS, **group})
# With its default recovery, librdkafka can hang after all brokers were down: confluentinc/librdkafka#5511.
settings = {"transactional.id": f"billing-{os.getpid()}", "metadata.recovery.strategy": "none"}
producer = Producer({"bootstrap.servers": SERVERS, **settings})
producer.init_transactions()
consumer.subscribe(["orders"])
while True:
    message = consumer.poll(1)
    if message is None or message.error():
        continue
    producer.begin_transaction()
    time.sleep(0.05)
    producer.produce("receipts", key=message.key(), value=message.value())
    if VARIANT == "outside":
        producer.commit_transaction()
        consumer.commit(message, asynchronous=False)
    else:
        offsets = consumer.position(consumer.assignment())
        producer.send_offsets_to_transaction(offsets, consumer.consumer_group_metadata())
        producer.commit_transaction()
