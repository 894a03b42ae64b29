"""librdkafka with its default settings. everyday-syncs.ts describes the steps and the output."""

import os
import sys
import time

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient
from confluent_kafka.cimpl import NewTopic

TOPIC = "librdkafka"
config = {"bootstrap.servers": sys.argv[1], "log_level": 0}
partitions = int(sys.argv[2])


def create():
    admin = AdminClient(config)
    admin.create_topics([NewTopic(TOPIC, partitions)])[TOPIC].result()


def write():
    errors = []
    producer = Producer(config)
    for partition in range(partitions):
        producer.produce(TOPIC, b"value", partition=partition, on_delivery=lambda error, _: errors.append(error))
    producer.flush()
    for error in filter(None, errors):
        raise KafkaException(error)


def commit():
    consumer = Consumer({**config, "group.id": TOPIC, "auto.offset.reset": "earliest"})
    consumer.subscribe([TOPIC])
    message = consumer.poll()
    if message.error():
        raise KafkaException(message.error())
    consumer.commit(message, asynchronous=False)
    consumer.close()


def transact():
    group = Consumer({**config, "group.id": f"{TOPIC}-transactions"}).consumer_group_metadata()
    producer = Producer({**config, "transactional.id": TOPIC})
    producer.init_transactions()
    for partition in range(2):
        producer.begin_transaction()
        producer.produce(TOPIC, b"value", partition=partition)
        producer.send_offsets_to_transaction([TopicPartition(TOPIC, 0, 1)], group)
        producer.commit_transaction()


for step in (create, write, commit, transact):
    started = time.monotonic()
    outcome = "ok"
    try:
        step()
    except KafkaException as error:
        outcome = str(error)
    print(step.__name__, round((time.monotonic() - started) * 1000), outcome, flush=True)
os._exit(0)
