"""Writes with aiokafka's defaults until the input ends, then reads the topic back. ../planned-moves.ts has the output."""

import asyncio
import functools
import json
import sys
import time

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, TopicPartition

BOOTSTRAP, TOPIC, PARTITIONS = sys.argv[1], sys.argv[2], range(int(sys.argv[3]))
INTERVAL_SECONDS = 0.002
# A record counts as lost only if it is still missing after this time.
MISSING_SECONDS = 10

acknowledged: set[bytes] = set()
counts = {"errors": 0, "longestPauseMs": 0}


def on_result(value: bytes, sent_at: float, result: asyncio.Future[object]) -> None:
    counts["longestPauseMs"] = max(counts["longestPauseMs"], round((time.monotonic() - sent_at) * 1000))
    if result.exception() is None:
        acknowledged.add(value)
    else:
        counts["errors"] += 1


async def write() -> None:
    input_end = asyncio.create_task(asyncio.to_thread(sys.stdin.read))
    async with AIOKafkaProducer(bootstrap_servers=BOOTSTRAP) as producer:
        # The first connection to each leader is no pause of a move.
        for partition in PARTITIONS:
            await producer.send_and_wait(TOPIC, b"first %d" % partition, partition=partition)
        print("writing", flush=True)

        number = 0
        while not input_end.done():
            for partition in PARTITIONS:
                number += 1
                value, sent_at = b"%d" % number, time.monotonic()
                result = await producer.send(TOPIC, value, partition=partition)
                result.add_done_callback(functools.partial(on_result, value, sent_at))
            await asyncio.sleep(INTERVAL_SECONDS)


async def read() -> list[bytes]:
    values: list[bytes] = []
    missing = set(acknowledged)
    async with AIOKafkaConsumer(bootstrap_servers=BOOTSTRAP, auto_offset_reset="earliest") as consumer:
        consumer.assign([TopicPartition(TOPIC, partition) for partition in PARTITIONS])
        while missing and (batches := await consumer.getmany(timeout_ms=MISSING_SECONDS * 1000)):
            fetched = [record.value for records in batches.values() for record in records]
            values += fetched
            missing.difference_update(fetched)
    return values


async def main() -> None:
    await write()
    values = await read()
    kept = set(values)
    outcome = {"acknowledged": len(acknowledged), "lost": len(acknowledged - kept), "doubled": len(values) - len(kept)}
    print(json.dumps(outcome | counts), flush=True)


asyncio.run(main())
