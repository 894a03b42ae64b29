"""Inserts each batch over a new connection. Variants: drop (gives up a batch after an error), retry."""

import asyncio
import logging

import psycopg
from aiokafka import AIOKafkaConsumer
from aiokafka.errors import KafkaError
from service import DATABASE_URL, INSERT, SERVERS, VARIANT


async def store(ids: list[str]) -> None:
    while True:
        try:
            async with await psycopg.AsyncConnection.connect(DATABASE_URL) as database:
                await database.execute(INSERT, [ids])
            return
        except psycopg.Error as error:
            logging.error("cannot store %d charges: %s", len(ids), error)
            if VARIANT == "drop":
                return
            await asyncio.sleep(0.2)


async def main() -> None:
    async with AIOKafkaConsumer(
        "orders", bootstrap_servers=SERVERS, group_id="billing", auto_offset_reset="earliest", enable_auto_commit=False
    ) as consumer:
        while True:
            batches = await consumer.getmany(timeout_ms=1000, max_records=100)
            if not batches:
                continue
            await store([message.key.decode() for batch in batches.values() for message in batch])
            try:
                await consumer.commit({partition: batch[-1].offset + 1 for partition, batch in batches.items()})
            except KafkaError as error:
                logging.warning("cannot commit: %s", error)


asyncio.run(main())
