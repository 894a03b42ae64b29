"""reader.py BOOTSTRAP TOPIC PARTITIONS: see readers.ts."""

import sys

from confluent_kafka import Consumer, TopicPartition

bootstrap, topic, partitions = sys.argv[1:]
consumer = Consumer(
    {
        "bootstrap.servers": bootstrap,
        "group.id": "unused",
        "enable.auto.commit": False,
        "max.partition.fetch.bytes": 256 * 1024,
        "queued.max.messages.kbytes": 1024,
        "fetch.queue.backoff.ms": 10,
    }
)
consumer.assign([TopicPartition(topic, index, 0) for index in range(int(partitions))])
count = allowed = 0
while True:
    while count >= allowed:
        allowed = int(input())
    for message in consumer.consume(500, 0.2):
        if message.error():
            print(message.error(), file=sys.stderr)
            continue
        print(message.partition(), message.offset(), message.value().decode().strip())
        count += 1
    sys.stdout.flush()
