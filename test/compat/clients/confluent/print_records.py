"""Prints the partition and value of each record, for suites/compaction.ts. The first argument names the client."""

import asyncio
import sys

client, address, topic, isolation, partition_bytes_max = sys.argv[1:]
settings = {
    "bootstrap_servers": address,
    "group_id": f"{client}-{isolation}",
    "auto_offset_reset": "earliest",
    "isolation_level": isolation,
    "max_partition_fetch_bytes": int(partition_bytes_max),
}


def show(partition: int, value: bytes | None) -> None:
    print(partition, (value or b"").decode(), flush=True)


def read_with_confluent() -> None:
    from confluent_kafka import Consumer, KafkaException

    consumer = Consumer({name.replace("_", "."): value for name, value in settings.items()})
    consumer.subscribe([topic])
    while True:
        for message in consumer.consume():
            if message.error() is not None:
                raise KafkaException(message.error())
            show(message.partition(), message.value())


def read_with_kafka_python() -> None:
    from kafka import KafkaConsumer

    for message in KafkaConsumer(topic, **settings):
        show(message.partition, message.value)


async def read_with_aiokafka() -> None:
    from aiokafka import AIOKafkaConsumer

    async with AIOKafkaConsumer(topic, **settings) as consumer:
        async for message in consumer:
            show(message.partition, message.value)


if client == "confluent":
    read_with_confluent()
elif client == "kafka-python":
    read_with_kafka_python()
else:
    asyncio.run(read_with_aiokafka())
