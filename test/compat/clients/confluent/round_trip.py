"""Runs the round trips of security/clients.ts."""

import json
import os
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from confluent_kafka import Consumer, KafkaException, Producer

from login import settings_of

TRIP_SECONDS_MAX = 90
READING = {"auto.offset.reset": "earliest", "max.partition.fetch.bytes": 32768, "fetch.wait.max.ms": 200}


def round_trip(trip):
    started_at = time.monotonic()
    topic, errors, read = trip["topic"], [], []

    def note(error, _message=None):
        if error is not None:
            errors.append(error.str())

    def goes_on():
        if time.monotonic() - started_at > TRIP_SECONDS_MAX:
            errors.append("the round trip did not end")
        return not errors

    settings = {**settings_of(trip), "client.id": topic, "error_cb": note}
    producer = Producer({**settings, "retries": 0, "linger.ms": 0})
    consumer = None
    for number in range(trip["records"]):
        try:
            producer.produce(topic, str(number).ljust(trip["bytes"]), on_delivery=note)
        except KafkaException as error:
            note(error.args[0])
        while goes_on() and producer.flush(0.1) > 0:
            pass
        if errors:
            break
        if consumer is None:
            consumer = Consumer({**settings, **READING, "group.id": topic})
            consumer.subscribe([topic])
        time.sleep(trip["pauseMs"] / 1000)
    while goes_on() and len(read) < trip["records"]:
        message = consumer.poll(0.1)
        if message is not None:
            note(message.error())
            if not errors:
                read.append(int(message.value()))
    return {"error": errors[0] if errors else "", "read": read, "tookMs": (time.monotonic() - started_at) * 1000}


trips = json.load(sys.stdin)
print(json.dumps(list(ThreadPoolExecutor(len(trips)).map(round_trip, trips))), flush=True)
os._exit(0)
