"""Commits each record, and exits on a database error. Variants: before (the work), after."""

import psycopg
from confluent_kafka import Consumer
from service import CONSUMER, DATABASE_URL, INSERT, VARIANT

database = psycopg.connect(DATABASE_URL, autocommit=True)
consumer = Consumer(CONSUMER)
consumer.subscribe(["orders"])
while True:
    message = consumer.poll(1)
    if message is None or message.error():
        continue
    if VARIANT == "before":
        consumer.commit(message)
    database.execute(INSERT, [[message.key().decode()]])
    if VARIANT == "after":
        consumer.commit(message)
