"""librdkafka aborts while a record waits for its retry. Arguments: bootstrap servers, URL. Prints what was committed."""
import json
import sys
import time
from urllib.request import urlopen

from confluent_kafka import KafkaException, Producer

bootstrap, url = sys.argv[1:]
TOPIC = "aborted-retry"


def control(name: str, **arguments: object) -> dict[str, object]:
    with urlopen(f"{url}/test/{name}", json.dumps(arguments).encode()) as response:
        answer: dict[str, object] = json.load(response)
        return answer


def commit(producer: Producer, value: str) -> bool:
    producer.begin_transaction()
    producer.produce(TOPIC, value)
    try:
        producer.commit_transaction(60)
    except KafkaException as error:
        if not error.args[0].txn_requires_abort():
            raise
        producer.abort_transaction(60)
        return False
    return True


control("createTopics", topics=[TOPIC])
retries = {"retry.backoff.ms": 2000, "retry.backoff.max.ms": 2000}
producer = Producer({"bootstrap.servers": bootstrap, "broker.address.family": "v4", "transactional.id": TOPIC, **retries})
producer.init_transactions(60)
committed = [value for value in ["first"] if commit(producer, value)]

fault = control("fault", topic=TOPIC, api="Produce", loseResponse=True, times=1)
producer.begin_transaction()
producer.produce(TOPIC, "aborted")
while control("fault/hits", **fault)["hits"] == 0:
    producer.poll(0.01)
# Let the client notice the closed connection, and queue the record for its retry.
time.sleep(0.3)
producer.abort_transaction(60)

committed += [value for value in ["second", "third"] if commit(producer, value)]
print(json.dumps({"committed": committed, "records": control("records", topic=TOPIC)}))
