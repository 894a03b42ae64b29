"""An application with two producers and a group consumer of librdkafka. commands.ts describes its input and output."""

import json
import os
import sys
import threading
from typing import Any

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, KafkaException, Producer, TopicPartition

Json = dict[str, Any]

setup: Json = json.loads(sys.argv[1])
config: Json = {"bootstrap.servers": setup["bootstrap"], "broker.address.family": "v4"}
if setup["ca"] is not None:
    config |= {"security.protocol": "ssl", "ssl.ca.location": setup["ca"]}
if "LIBRDKAFKA_DEBUG" in os.environ:
    config["debug"] = os.environ["LIBRDKAFKA_DEBUG"]
producers = {False: Producer(config), True: Producer(config | {"enable.idempotence": True})}
started_jobs: list[Producer] = []
output_lock = threading.Lock()


def emit(event: Json) -> None:
    with output_lock:
        print(json.dumps(event), flush=True)


def send(producer: Producer, topic: str, messages: list[Json]) -> None:
    results: list[KafkaError | None] = []
    for message in messages:
        producer.produce(topic, **message, on_delivery=lambda error, _: results.append(error))
    while len(results) < len(messages):
        producer.poll(0.5)
    for error in results:
        if error is not None:
            raise KafkaException(error)


def read(topic: str) -> list[str]:
    reader = Consumer(
        config | {"group.id": "reader", "enable.auto.commit": False, "enable.partition.eof": True, "fetch.wait.max.ms": 20}
    )
    try:
        metadata = reader.list_topics(topic).topics[topic]
        if metadata.error is not None:
            raise KafkaException(metadata.error)
        unfinished = set(metadata.partitions)
        reader.assign([TopicPartition(topic, partition, OFFSET_BEGINNING) for partition in unfinished])
        keys: list[str] = []
        while unfinished:
            message = reader.poll()
            if message.error() is None:
                keys.append((message.key() or b"").decode())
            elif message.error().code() == KafkaError._PARTITION_EOF:
                unfinished.discard(message.partition())
            else:
                raise KafkaException(message.error())
        return keys
    finally:
        reader.close()


def execute(command: Json) -> None:
    reply: Json = {"event": "reply", "id": command["id"]}
    try:
        if command["do"] == "send":
            send(producers[command["isIdempotent"]], command["topic"], command["messages"])
        elif command["do"] == "start-job":
            started_jobs.append(Producer(config | {"acks": 0}))
            send(started_jobs[-1], command["topic"], command["messages"])
        elif command["do"] == "send-and-exit":
            job = started_jobs.pop() if started_jobs else Producer(config | {"acks": 0})
            for messages in command["requests"]:
                send(job, command["topic"], messages)
            del job
        else:
            reply["keys"] = read(command["topic"])
    except KafkaException as exception:
        reply["error"] = exception.args[0].name()
    except SystemError:
        # The binding raises this if a delivery report follows a fatal error in the same poll.
        reply["error"] = "_FATAL"
    emit(reply)


def consume() -> None:
    consumer = Consumer(config | {"group.id": "librdkafka", "auto.offset.reset": "earliest"})
    consumer.subscribe([setup["topic"]])
    while True:
        message = consumer.poll()
        if message.error() is None:
            emit({"event": "delivered", "keys": [(message.key() or b"").decode()]})
        else:
            emit({"event": "consumer-error", "error": message.error().name()})


threading.Thread(target=consume).start()
for line in sys.stdin:
    threading.Thread(target=execute, args=[json.loads(line)]).start()
os._exit(0)
