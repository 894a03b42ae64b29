"""The load of security/load.ts. Arguments: a login as JSON, and a topic with three partitions.

Writes a number to all partitions in each transaction until standard input ends, and aborts every fourth one. A consumer
reads at the same time. Prints one line of JSON for each commit, record and error.
"""

import json
import select
import sys

from confluent_kafka import Consumer, KafkaException, Producer

from login import settings_of
from report import until, write

PARTITIONS = 3
topic = sys.argv[2]
settings = {**settings_of(json.loads(sys.argv[1])), "error_cb": lambda error: write({"error": error.str()})}
settings["reconnect.backoff.max.ms"] = 1000
producer = Producer({**settings, "transactional.id": topic})
consumer = Consumer({**settings, "group.id": topic, "auto.offset.reset": "earliest"})
consumer.subscribe([topic])
last_read = [0] * PARTITIONS


def retry(step):
    while True:
        try:
            return step(30)
        except KafkaException as error:
            write({"error": error.args[0].str()})
            if not error.args[0].retriable():
                raise


def transact(number):
    """Returns whether the transaction was committed."""
    producer.begin_transaction()
    try:
        for partition in range(PARTITIONS):
            producer.produce(topic, str(number), partition=partition)
        producer.flush()
        if number % 4 != 0:
            retry(producer.commit_transaction)
            return True
    except KafkaException as error:
        write({"error": error.args[0].str()})
    retry(producer.abort_transaction)
    return False


def read():
    for message in consumer.consume(1000, 0.03):
        if message.error():
            write({"error": message.error().str()})
        else:
            last_read[message.partition()] = int(message.value())
            write({"partition": message.partition(), "read": int(message.value())})


retry(producer.init_transactions)
number = last_committed = 0
while not select.select([sys.stdin], [], [], 0)[0]:
    number += 1
    if transact(number):
        last_committed = number
        write({"committed": number})
    read()
until("the last records", lambda: read() or min(last_read) >= last_committed, 90)
consumer.close()
