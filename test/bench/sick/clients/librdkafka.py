"""An application with librdkafka. ../clients.ts describes its input and output."""

import itertools
import os
import sys
import threading
import time

from confluent_kafka import Consumer, KafkaException, Producer

INTERVAL_SECONDS = 0.2
PARTITIONS = range(int(os.environ["SICK_PARTITIONS"]))
TUNED = {
    "topic.metadata.refresh.interval.ms": 3000,
    "socket.timeout.ms": 5000,
    "socket.connection.setup.timeout.ms": 3000,
}

settings = {"bootstrap.servers": os.environ["SICK_BOOTSTRAP"]}
if "SICK_CA" in os.environ:
    settings |= {"security.protocol": "SSL", "ssl.ca.location": os.environ["SICK_CA"]}
if os.environ["SICK_TUNED"] == "true":
    settings |= TUNED
values = itertools.count()
suspended_until = 0


def report(*words):
    os.write(1, f"{round(time.time() * 1000)} {' '.join(map(str, words))}\n".encode())


def warn(*words):
    print(time.strftime("%H:%M:%S", time.gmtime()), *words, file=sys.stderr, flush=True)


def produce(topic):
    def on_delivery(error, message):
        if error is not None:
            return warn("delivery:", error)
        report("produce", f"{topic}-{message.partition()}", topic, message.partition(), message.value().decode())

    producer = Producer(settings)
    while True:
        for partition in PARTITIONS:
            producer.produce(topic, str(next(values)), partition=partition, on_delivery=on_delivery)
        next_at = time.time() + INTERVAL_SECONDS
        while (left := next_at - time.time()) > 0:
            producer.poll(max(left, 0.001))


def consume(group):
    def on_commit(error, partitions):
        if error is None and all(partition.error is None for partition in partitions):
            report("commit", group)

    consumer = Consumer(settings | {"group.id": group, "on_commit": on_commit})
    consumer.subscribe(["probe"])
    offsets = {}
    commit_at = 0
    while True:
        message = consumer.poll(INTERVAL_SECONDS)
        if message is None:
            continue
        if message.error() is not None:
            warn(group, message.error())
        elif message.offset() > offsets.get(message.partition(), -1):
            offsets[message.partition()] = message.offset()
            report("consume", f"{group}/probe-{message.partition()}")
        # The automatic commit runs only every five seconds, which would hide shorter pauses.
        if time.time() >= commit_at:
            commit_at = time.time() + 2 * INTERVAL_SECONDS
            consumer.commit(asynchronous=True)


def retry(call):
    while True:
        try:
            return call()
        except KafkaException as exception:
            if not exception.args[0].retriable():
                raise
            warn("retrying after", exception)


def transact(transactional_id):
    topic = "librdkafka-transactions"
    time.sleep(max(0, suspended_until - time.time()))
    producer = Producer(settings | {"transactional.id": transactional_id})
    retry(producer.init_transactions)
    while time.time() >= suspended_until:
        value = str(next(values))
        try:
            producer.begin_transaction()
            for partition in PARTITIONS:
                producer.produce(topic, value, partition=partition)
            retry(producer.commit_transaction)
            for partition in PARTITIONS:
                report("transact", transactional_id, topic, partition, value)
        except KafkaException as exception:
            if not exception.args[0].txn_requires_abort():
                raise
            warn("aborting after", exception)
            retry(producer.abort_transaction)
        time.sleep(2 * INTERVAL_SECONDS)


def keep_running(work, name):
    """Calls `work` again whenever it ends, so that it creates a new client."""
    while True:
        try:
            work(name)
        except KafkaException as exception:
            warn("replacing", name, "after", exception)
        time.sleep(INTERVAL_SECONDS)


tasks = [(produce, "librdkafka")]
tasks += [(consume, group) for group in os.environ["SICK_GROUPS"].split(",")]
tasks += [(transact, name) for name in os.environ["SICK_TRANSACTIONAL_IDS"].split(",")]
for task in tasks:
    threading.Thread(target=keep_running, args=task, daemon=True).start()
for line in sys.stdin:
    suspended_until = int(line) / 1000
os._exit(0)
