"""The work that all consumers in Python do."""

import asyncio
import os
import sys
import time

SERVERS = os.environ["KAFKA_BOOTSTRAP_SERVERS"]
VARIANT = sys.argv[1]


def report(key: bytes) -> None:
    with open("done.txt", "ab") as file:
        file.write(key + b"\n")


def work(key: bytes) -> None:
    time.sleep(0.05)
    report(key)


async def work_async(key: bytes) -> None:
    await asyncio.sleep(0.05)
    report(key)
