"""Skips the records that it has seen. Variants: before and after (when it marks a record), and early (commit)."""

import signal
import sys
import time
from pathlib import Path

from confluent_kafka import Consumer
from work import SERVERS, VARIANT, work

signal.signal(signal.SIGTERM, lambda *_: sys.exit())
group = {"group.id": "billing", "auto.offset.reset": "earliest", "enable.auto.commit": False}
consumer = Consumer({"bootstrap.servers": SERVERS, **group})
consumer.subscribe(["orders"])
while True:
    message = consumer.poll(1)
    if message is None or message.error():
        continue
    if VARIANT == "early":
        consumer.commit(message, asynchronous=False)
    mark = Path(f"seen-{message.key().decode()}")
    if not mark.exists():
        if VARIANT == "before":
            mark.touch()
        work(message.key())
        time.sleep(0.02)
        mark.touch()
    consumer.commit(message, asynchronous=False)
