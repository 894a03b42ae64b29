"""Runs a default producer for each topic after the bootstrap servers, and prints `PRODUCER MS` for each stored record.

MS is the time at which the record was sent. After a line on standard input, each producer refreshes its metadata.
"""

import contextlib
import os
import sys
import threading
import time

from confluent_kafka import KafkaError, KafkaException, Message, Producer

bootstrap, *topics = sys.argv[1:]
config = {"bootstrap.servers": bootstrap, "broker.address.family": "v4"}
if "LIBRDKAFKA_DEBUG" in os.environ:
    config["debug"] = os.environ["LIBRDKAFKA_DEBUG"]
producers = [Producer(config) for _ in topics]


def emit(line: bytes) -> None:
    """Uses a single write, so that the lines of the two threads do not mix."""
    os.write(1, line + b"\n")


def report(error: KafkaError | None, message: Message) -> None:
    if error is None:
        emit(message.value() or b"")


def refresh() -> None:
    try:
        for _ in sys.stdin:
            for producer, topic in zip(producers, topics, strict=True):
                producer.list_topics(topic)
            emit(b"refreshed")
    finally:
        os._exit(1)


threading.Thread(target=refresh).start()
while True:
    for index, producer in enumerate(producers):
        # After UNKNOWN_TOPIC_OR_PARTITION, librdkafka refuses records until it has found the topic again.
        with contextlib.suppress(KafkaException):
            producer.produce(topics[index], f"{index} {time.time_ns() // 1_000_000}".encode(), on_delivery=report)
        producer.poll(0)
    time.sleep(0.02)
