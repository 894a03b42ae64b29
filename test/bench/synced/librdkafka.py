"""A librdkafka producer with default settings. works.ts describes the arguments and the output."""

import itertools
import json
import sys
import time

from confluent_kafka import KafkaException, Producer

VALUE = b"x" * 1024

bootstrap, topic = sys.argv[1:3]
concurrency, run_in_seconds, seconds = map(float, sys.argv[3:])
producer = Producer({"bootstrap.servers": bootstrap})
producer.list_topics(topic)

begin = time.monotonic() + run_in_seconds
end = begin + seconds
latencies_ms: list[float] = []
numbers = itertools.count()
in_flight = 0


def send() -> None:
    global in_flight
    sent_at = time.monotonic()

    def on_delivery(error: object, _: object) -> None:
        global in_flight
        if error is not None:
            raise KafkaException(error)
        in_flight -= 1
        now = time.monotonic()
        if begin <= now < end:
            latencies_ms.append((now - sent_at) * 1000)

    producer.produce(topic, VALUE, f"key-{next(numbers)}", on_delivery=on_delivery)
    in_flight += 1


while time.monotonic() < end:
    while in_flight < concurrency:
        send()
    # Programs await a single send with flush(), which does not wait for linger.ms.
    if concurrency == 1:
        producer.flush()
    else:
        producer.poll(1)
producer.flush()
print(json.dumps(latencies_ms))
