"""The producers that the arguments name, with librdkafka and aiokafka. ../crowd.ts describes the input and output."""

import asyncio
import functools
import os
import sys
import threading

from aiokafka import AIOKafkaProducer
from aiokafka.errors import KafkaError as AioKafkaError
from confluent_kafka import KafkaError, Message, Producer

BOOTSTRAP = os.environ["FAILOVER_BOOTSTRAP"]
PARTITIONS = range(int(os.environ["FAILOVER_PARTITIONS"]))
BURST_RECORD_BYTES = 10_000
# With acks=0, librdkafka reports a delivery when it has written the request to the socket.
SETTINGS: dict[str, dict[str, int]] = {"librdkafka": {}, "acks0": {"acks": 0}, "burst": {"acks": 1}}


def report(*words: object) -> None:
    os.write(1, f"{' '.join(map(str, words))}\n".encode())


def report_delivery(error: KafkaError | None, message: Message) -> None:
    if error is None:
        report(message.topic(), "ok", message.partition(), message.value().partition(b" ")[0].decode())
    else:
        report(message.topic(), "error", error.name())


def poll_forever(producer: Producer) -> None:
    while True:
        producer.poll(1)


def start_librdkafka(name: str) -> Producer:
    producer = Producer({"bootstrap.servers": BOOTSTRAP, "on_delivery": report_delivery, **SETTINGS[name]})
    threading.Thread(target=poll_forever, args=[producer], daemon=True).start()
    return producer


def report_result(partition: int, value: str, result: asyncio.Future[object]) -> None:
    if result.exception() is None:
        report("aiokafka ok", partition, value)
    else:
        report("aiokafka error", type(result.exception()).__name__)


async def run_aiokafka(values: asyncio.Queue[str]) -> None:
    producer = AIOKafkaProducer(bootstrap_servers=BOOTSTRAP)
    await producer.start()
    while True:
        value = await values.get()
        for partition in PARTITIONS:
            try:
                result = await producer.send("aiokafka", value.encode(), partition=partition)
                result.add_done_callback(functools.partial(report_result, partition, value))
            except AioKafkaError as error:
                report("aiokafka error", type(error).__name__)


async def main() -> None:
    producers = {name: start_librdkafka(name) for name in sys.argv[1:] if name in SETTINGS}
    values: asyncio.Queue[str] = asyncio.Queue()
    task = asyncio.create_task(run_aiokafka(values))
    task.add_done_callback(lambda ended: report("aiokafka error", repr(ended.exception())))

    while line := await asyncio.to_thread(sys.stdin.readline):
        match line.split():
            case ["send", value]:
                values.put_nowait(value)
                for name, producer in producers.items():
                    for partition in PARTITIONS:
                        producer.produce(name, value, partition=partition)
            case ["burst", target, count]:
                for index in range(int(count)):
                    producers["burst"].produce("burst", f"b{index}".ljust(BURST_RECORD_BYTES), partition=int(target))
    os._exit(0)


asyncio.run(main())
