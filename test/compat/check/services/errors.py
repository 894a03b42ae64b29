"""Handles database errors. Variants: swallow, seek (which reads the failed record again)."""

import logging

import psycopg
from confluent_kafka import Consumer, TopicPartition
from service import CONSUMER, DATABASE_URL, INSERT, VARIANT

database = psycopg.connect(DATABASE_URL, autocommit=True)
consumer = Consumer(CONSUMER)
consumer.subscribe(["orders"])
while True:
    message = consumer.poll(1)
    if message is None or message.error():
        continue
    try:
        if database.closed:
            database = psycopg.connect(DATABASE_URL, autocommit=True)
        database.execute(INSERT, [[message.key().decode()]])
    except psycopg.Error as error:
        logging.error("cannot charge %s: %s", message.key(), error)
        if VARIANT == "seek":
            consumer.seek(TopicPartition("orders", message.partition(), message.offset()))
            continue
    consumer.commit(message)
