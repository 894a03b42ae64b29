"""Variants: default, nack."""

import asyncio

from faststream import AckPolicy, FastStream
from faststream.kafka import KafkaBroker, KafkaMessage
from work import SERVERS, VARIANT, work_async

broker = KafkaBroker(SERVERS)
policy = {"ack_policy": AckPolicy.NACK_ON_ERROR, "auto_offset_reset": "earliest"} if VARIANT == "nack" else {}


@broker.subscriber("orders", group_id="billing", **policy)
async def handle(message: KafkaMessage) -> None:
    await work_async(message.raw_message.key)


asyncio.run(FastStream(broker).run())
