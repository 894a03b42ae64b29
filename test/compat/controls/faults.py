"""Runs the cases of faults.json with librdkafka. Arguments: bootstrap servers, URL. Prints what happened in each."""
import json
import sys
import time
from urllib.request import urlopen

from confluent_kafka import Consumer, Producer

bootstrap, url = sys.argv[1:]
COMMON = {"bootstrap.servers": bootstrap, "broker.address.family": "v4", "retry.backoff.ms": 10, "reconnect.backoff.ms": 10}


def control(name, **arguments):
    with urlopen(f"{url}/test/{name}", json.dumps(arguments).encode()) as response:
        return json.load(response)


def consume(topic):
    consumer = Consumer(
        {**COMMON, "group.id": topic, "auto.offset.reset": "earliest", "auto.commit.interval.ms": 50, "fetch.error.backoff.ms": 10}
    )
    consumer.subscribe([topic])
    value = consumer.poll(60).value().decode()
    control("groupStable", group=topic, members=1, timeout="60s")
    control("consumed", group=topic, timeout="60s")
    consumer.close()
    return value


with open("faults.json") as file:
    cases = json.load(file)
control("createTopics", topics=[f"python-{case['name']}" for case in cases])
for case in cases:
    topic = f"python-{case['name']}"
    fault = control("fault", **{case.get("filter", "topic"): topic}, **case["fault"])
    producer = Producer({**COMMON, "enable.idempotence": True, "socket.timeout.ms": 1500})
    errors = []
    started = time.monotonic()
    producer.produce(topic, "tea", on_delivery=lambda error, _: errors.append(error))
    producer.flush(60)
    outcome = {
        "tookMs": (time.monotonic() - started) * 1000,
        "failed": errors[0] is not None,
        "consumed": consume(topic) if case.get("consumes") else None,
        "hits": control("fault/hits", **fault)["hits"],
        "records": control("records", topic=topic),
    }
    control("fault/remove", **fault)
    print(json.dumps(outcome))
