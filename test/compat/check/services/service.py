"""The settings that all services in Python share."""

import os
import sys

VARIANT = sys.argv[1]
SERVERS = os.environ["KAFKA_BOOTSTRAP_SERVERS"]
DATABASE_URL = os.environ.get("DATABASE_URL", "")
INSERT = "insert into charges select unnest(%s::text[]) on conflict do nothing"

# With its default recovery, librdkafka can hang after all brokers were down: confluentinc/librdkafka#5511.
CLIENT = {"bootstrap.servers": SERVERS, "metadata.recovery.strategy": "none"}
CONSUMER = {**CLIENT, "group.id": "billing", "auto.offset.reset": "earliest", "enable.auto.commit": False}
