"""The load of backup/deleted-topic.ts. Arguments: bootstrap servers, and a topic with three partitions.

One producer writes a number to all partitions in each transaction until standard input ends, and aborts about every
fourth one. Keys repeat. Prints one line of JSON for each commit, error and refusal, and exits after a fatal error.
"""

import select
import sys

from confluent_kafka import KafkaError, KafkaException, Producer

from report import write

PARTITIONS = 3
KEYS = 5
PAUSE_S = 0.02


def report_refusal(error, message):
    if error is not None and error.code() == KafkaError.POLICY_VIOLATION:
        write({"refusedBy": message.partition()})


bootstrap, topic = sys.argv[1:]
producer = Producer(
    {
        "bootstrap.servers": bootstrap,
        "transactional.id": topic,
        "compression.type": "lz4",
        "topic.metadata.refresh.interval.ms": 1000,
        "on_delivery": report_refusal,
    }
)


def retry(step):
    while True:
        try:
            return step(2)
        except KafkaException as error:
            if not error.args[0].retriable():
                raise


retry(producer.init_transactions)
number = 0
while not select.select([sys.stdin], [], [], PAUSE_S)[0]:
    number += 1
    producer.begin_transaction()
    try:
        for partition in range(PARTITIONS):
            producer.produce(topic, str(number), str(number % KEYS), partition, headers={"padding": "x" * 200})
        # After an error, librdkafka holds back queued records until the abort. So do not wait for them for long.
        unsent = producer.flush(1)
        if number % 4 != 0 or unsent > 0:
            retry(producer.commit_transaction)
            write({"committed": number})
            continue
    except KafkaException as error:
        write({"error": error.args[0].str()})
    retry(producer.abort_transaction)
