"""A producer and two groups of librdkafka. application.ts describes the input and output."""

import json
import struct
import sys
import threading
import time

from confluent_kafka import Consumer, Producer

GROUPS = 2
RECORD_BYTES = 300
TIMEOUT_SECONDS = 60

bootstrap, topic = sys.argv[1:]
latencies_ms: list[float] = []


def consume(group: str) -> None:
    consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": group, "auto.offset.reset": "earliest"})
    consumer.subscribe([topic])
    while True:
        message = consumer.poll(1)
        if message is not None and message.error() is None:
            latencies_ms.append((time.monotonic() - struct.unpack_from("d", message.value())[0]) * 1000)


def produce(producer: Producer, rate: float, seconds: float) -> int:
    began = time.monotonic()
    count = round(rate * seconds)
    for number in range(count):
        wait = began + number / rate - time.monotonic()
        if wait > 0:
            time.sleep(max(wait, 0.001))
            producer.poll(0)
        producer.produce(topic, struct.pack("d", time.monotonic()).ljust(RECORD_BYTES, b"x"), f"key-{number}")
    time.sleep(max(0, began + seconds - time.monotonic()))
    return count


def main() -> None:
    for group in range(GROUPS):
        threading.Thread(target=consume, args=[f"{topic}-{group}"], daemon=True).start()
    producer = Producer({"bootstrap.servers": bootstrap, "enable.idempotence": True})
    for line in sys.stdin:
        latencies_ms.clear()
        expected = GROUPS * produce(producer, *map(float, line.split()))
        deadline = time.monotonic() + TIMEOUT_SECONDS
        while len(latencies_ms) < expected and time.monotonic() < deadline:
            time.sleep(0.005)
        print(json.dumps({"expected": expected, "latenciesMs": latencies_ms}), flush=True)


main()
