"""Prints the partition and value of each record, for suites/compaction.ts."""

import sys

from confluent_kafka import Consumer, KafkaException

address, topic, isolation, partition_bytes_max = sys.argv[1:]
consumer = Consumer(
    {
        "bootstrap.servers": address,
        "group.id": f"confluent-{isolation}",
        "auto.offset.reset": "earliest",
        "isolation.level": isolation,
        "max.partition.fetch.bytes": partition_bytes_max,
    }
)
consumer.subscribe([topic])
while True:
    for message in consumer.consume():
        if message.error() is not None:
            raise KafkaException(message.error())
        print(message.partition(), (message.value() or b"").decode(), flush=True)
