"""Flushes a buffer, then commits. Variants: abandon (the commit at shutdown comes without a flush), drain."""

import logging
import signal
import threading
import time

import psycopg
from confluent_kafka import Consumer, KafkaException
from service import CONSUMER, DATABASE_URL, INSERT, VARIANT

database = psycopg.connect(DATABASE_URL, autocommit=True)
consumer = Consumer(CONSUMER)
buffer: list[str] = []
stopping = threading.Event()


def flush() -> None:
    database.execute(INSERT, [buffer])
    buffer.clear()


def commit() -> None:
    try:
        consumer.commit(asynchronous=False)
    except KafkaException as error:
        logging.warning("cannot commit: %s", error)


signal.signal(signal.SIGTERM, lambda *_: stopping.set())
consumer.subscribe(["orders"])
flushed_at = time.monotonic()
while not stopping.is_set():
    if buffer and time.monotonic() - flushed_at > 0.5:
        flush()
        commit()
        flushed_at = time.monotonic()
    message = consumer.poll(0.1)
    if message is not None and not message.error():
        buffer.append(message.key().decode())

if VARIANT == "drain":
    flush()
commit()
consumer.close()
