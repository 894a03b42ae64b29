"""A producer and a consumer of librdkafka that work until they are stopped, for at most two minutes."""
import sys
import time

from confluent_kafka import Consumer, Producer

config = {"bootstrap.servers": sys.argv[1], "client.id": "librdkafka"}
producer = Producer(config)
consumer = Consumer({**config, "group.id": "readers"})
consumer.subscribe(["events"])
for _ in range(2400):
    producer.produce("events", b"event")
    producer.poll(0)
    consumer.poll(0)
    time.sleep(0.05)
