import asyncio

from aiokafka import AIOKafkaConsumer
from work import SERVERS, work_async


async def main() -> None:
    async with AIOKafkaConsumer("orders", bootstrap_servers=SERVERS, group_id="billing") as consumer:
        async for message in consumer:
            await work_async(message.key)


asyncio.run(main())
