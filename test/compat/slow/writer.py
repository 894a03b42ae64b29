"""librdkafka's producer with its default settings. writers.ts describes the arguments and the output."""

import itertools
import sys
import time

from confluent_kafka import Producer

bootstrap, topic, partitions, value_bytes, pause_ms = sys.argv[1:]
producer = Producer({"bootstrap.servers": bootstrap})


def report(error, message):
    key = message.key().decode()
    if error is not None:
        print(f"failed {key}: {error}", flush=True)
    else:
        print(round(time.time() * 1000), message.partition(), message.offset(), key, flush=True)


for number in itertools.count():
    for partition in range(int(partitions)):
        producer.produce(topic, b"x" * int(value_bytes), f"librdkafka-{number}", partition, on_delivery=report)
    time.sleep(int(pause_ms) / 1000)
    producer.poll(0)
