"""librdkafka under faults, through confluent-kafka: producers of every kind, a group with two members that commit what they
have read, a client that processes records exactly once, and an administrator.

Prints events of the history (../history.ts) as JSON, one per line. When it reads the line `stop` from standard input, it
completes its pending requests and ends.

Some bugs of librdkafka make a client hang forever. Since 2.10 it drops all brokers that a Metadata response does not
contain, even the configured ones, and does not always reconnect to these (librdkafka issue 5301; Apache Kafka returns no
brokers for a moment while all of its nodes stop). Its threads can also deadlock (librdkafka issue 5476), and a transaction
can wait for a group coordinator that has restarted (librdkafka issue 5511). The program detects this
from the client's statistics (see `Client`), reports it and continues with a new client.
"""

import itertools
import json
import os
import sys
import threading
import time

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import (
    AdminClient,
    AlterConfigOpType,
    ConfigEntry,
    ConfigResource,
    NewPartitions,
    NewTopic,
)

BOOTSTRAP = os.environ["CHAOS_BOOTSTRAP"]
TOPIC = os.environ["CHAOS_TOPIC"]
CHANGES_TOPICS = os.environ["CHAOS_CHANGES_TOPICS"] == "true"
ADMIN_INTERVAL_S = float(os.environ.get("CHAOS_ADMIN_INTERVAL_MS", "1500")) / 1000
# With several requests in flight, librdkafka can duplicate a record when leaders change (librdkafka issue 4953). On a
# cluster of Apache Kafka, that says nothing about Ottla.
IN_FLIGHT = {"max_in_flight": 1} if os.environ.get("CHAOS_IS_KAFKA") == "true" else {}
NAME = "librdkafka"
GROUP = "librdkafka-group"
INPUT = "input"
OUTPUT = "librdkafka-output"
OUTPUT_PARTITIONS = 2
PROCESSING = "librdkafka-processing"
PAUSE_S = float(os.environ.get("CHAOS_PAUSE_MS", "5")) / 1000
SETTLE_S = 60
SURE_S = 3
WAITING_MAX = 200
STATISTICS_MS = 1000
# A client hangs if it has neither had nor tried a connection for this time,
LOST_S = 10
# or if it produces no statistics while it is polled.
SILENT_S = 30
TAKE_BACK_S = 5
COMMIT_POLL_S = 0.01
CALLBACKS = ("error_cb", "stats_cb", "on_commit")

over = threading.Event()
lock = threading.Lock()


def say(event):
    line = json.dumps(event, separators=(",", ":")) + "\n"
    with lock:
        sys.stdout.write(line)
        sys.stdout.flush()


def now():
    return round(time.monotonic() * 1000)


def settings(name, **more):
    return {
        "bootstrap.servers": BOOTSTRAP,
        "client.id": f"librdkafka-{name}",
        "socket.timeout.ms": 5000,
        "socket.connection.setup.timeout.ms": 1500,
        "reconnect.backoff.ms": 20,
        "reconnect.backoff.max.ms": 300,
        "retry.backoff.ms": 20,
        "topic.metadata.refresh.interval.ms": 5000,
        "statistics.interval.ms": STATISTICS_MS,
        "log_level": 0,
        **{key if key in CALLBACKS else key.replace("_", "."): value for key, value in more.items()},
    }


class Client:
    """A client of the library, with its state according to its statistics.

    It hangs if it knows no brokers or does not try to connect to any of them. The responses of brokers do not matter.
    """

    def __init__(self, make):
        # Why the client hangs.
        self.lost = None
        self.alone_since = None
        self.is_connected = False
        self.heard_at = time.monotonic()
        self.is_closing = False
        self.handle = make(self)

    def heard(self, text):
        self.heard_at = time.monotonic()
        brokers = [one for one in json.loads(text)["brokers"].values() if one["source"] in ("configured", "learned")]
        self.is_connected = any(one["state"] == "UP" for one in brokers)
        idle = [one for one in brokers if one["state"] in ("INIT", "DOWN") and one["stateage"] > LOST_S * 1_000_000]
        if len(idle) < len(brokers):
            self.alone_since = None
        elif self.alone_since is None:
            self.alone_since = self.heard_at

    def judge(self):
        at = time.monotonic()
        if self.alone_since is not None and at - self.alone_since > LOST_S:
            self.lost = "it has dropped all brokers"
        elif not self.is_closing and at - self.heard_at > SILENT_S:
            self.lost = f"no statistics for {SILENT_S} s"
        return self.lost is not None


# Keep hanging clients, because destroying one may block forever.
lost_ones = []


def keep(name, make, work):
    """Runs `work` with a client, and again with a new client whenever one hangs."""
    while True:
        client = Client(make)
        worker = threading.Thread(target=guarded, args=(name, work, client), daemon=True)
        worker.start()
        while worker.is_alive() and not client.judge():
            worker.join(0.2)
        if client.lost is None:
            return
        lost_ones.append(client)
        say({"e": "replaced", "client": name, "why": client.lost})
        # Let a writer purge its unsent records before the next one starts.
        worker.join(TAKE_BACK_S)
        if over.is_set():
            return


def writer(name, partition, idempotent, acks, once):
    say({"e": "writer", "w": name, "topic": TOPIC, "p": partition, "idempotent": idempotent, "acks": acks, "once": once})

    def on_error(error):
        if error.fatal():
            say({"e": "wrong", "what": f"{name} can go on no more: {error.str()}"})

    def make(client):
        retries = {"retries": 0} if once else {}
        return Producer(
            settings(
                name,
                enable_idempotence=idempotent,
                acks=acks,
                linger_ms=5,
                message_timeout_ms=3000 if once else 300000,
                error_cb=on_error,
                stats_cb=client.heard,
                **retries,
                **IN_FLIGHT,
            )
        )

    numbers = itertools.count()

    def work(client):
        waiting = set()

        def give_up(number, why):
            waiting.discard(number)
            say({"e": "gaveUp", "w": name, "from": number, "count": 1, "why": why})

        def delivered(number):
            def report(error, message):
                if number not in waiting:
                    return
                if error is not None:
                    give_up(number, error.str())
                    return
                waiting.discard(number)
                if acks != 0:
                    offset = message.offset() if message.offset() is not None else -1
                    say({"e": "ack", "w": name, "from": number, "count": 1, "offset": offset, "at": now()})

            return report

        producer = client.handle
        while not over.is_set() and client.lost is None:
            if len(waiting) < WAITING_MAX:
                number = next(numbers)
                say({"e": "send", "w": name, "n": number, "at": now()})
                waiting.add(number)
                producer.produce(
                    TOPIC, key=name, value=f"{name}:{number}", partition=partition, on_delivery=delivered(number)
                )
            producer.poll(PAUSE_S)
            time.sleep(PAUSE_S)
        deadline = time.monotonic() + SETTLE_S
        while waiting and client.lost is None and time.monotonic() < deadline:
            producer.flush(1)
        if client.lost is not None:
            # Purge unsent records: the next client continues with later ones.
            producer.purge()
            producer.flush(1)
            for number in sorted(waiting):
                give_up(number, client.lost)
        elif waiting and acks != 0:
            what = f"{name}: {len(waiting)} records were not delivered in {SETTLE_S} s without faults"
            say({"e": "wrong", "what": what})

    keep(name, make, work)


def member(index):
    name = f"{NAME}-member-{index}"
    commits = itertools.count()

    def make(client):
        # The result of the pending commit.
        client.answers = []

        def on_commit(error, offsets):
            client.answers.append(error is None and all(one.error is None for one in offsets))

        return Consumer(
            settings(
                name,
                group_id=GROUP,
                auto_offset_reset="earliest",
                enable_auto_commit=False,
                session_timeout_ms=6000,
                heartbeat_interval_ms=500,
                fetch_wait_max_ms=100,
                stats_cb=client.heard,
                on_commit=on_commit,
            )
        )

    keep(name, make, lambda client: Member(name, client, commits).run())


class Member:
    """Commits what it has read, one partition at a time, and polls while it waits for the response."""

    def __init__(self, name, client, commits):
        self.name = name
        self.client = client
        self.commits = commits
        # Increases when partitions are revoked: earlier records may belong to another member now.
        self.era = 0
        # Read during a pending commit.
        self.held = []

    def run(self):
        consumer = self.client.handle
        consumer.subscribe([TOPIC], on_revoke=self.lose, on_lost=self.lose)
        while not over.is_set() and self.client.lost is None:
            self.poll(0.2)
            messages, self.held = self.held, []
            self.take(messages)
        # close() would never return if the client hangs.
        while not self.client.is_connected and self.client.lost is None:
            self.poll(0.2)
        if self.client.lost is None:
            self.client.is_closing = True
            consumer.close()

    def lose(self, consumer, partitions):
        self.era += 1

    def poll(self, seconds):
        era = self.era
        try:
            messages = [one for one in self.client.handle.consume(100, seconds) if one.error() is None]
        except KafkaException:
            messages = []
        self.held = self.held + messages if self.era == era else messages

    def take(self, messages):
        runs = []
        for message in messages:
            last = runs[-1] if runs else None
            if last and last["p"] == message.partition() and last["offset"] + len(last["values"]) == message.offset():
                last["values"].append(message.value().decode())
            else:
                start = {"p": message.partition(), "offset": message.offset(), "values": [message.value().decode()]}
                runs.append(start)
        ends = {}
        for run in runs:
            say({"e": "read", "r": self.name, "group": GROUP, "topic": TOPIC, **run})
            ends[run["p"]] = run["offset"] + len(run["values"])
        era = self.era
        for partition, offset in ends.items():
            if self.era != era or self.client.lost is not None:
                return
            self.commit(partition, offset)

    def commit(self, partition, offset):
        answers = self.client.answers
        answers.clear()
        identity = f"{self.name}-{next(self.commits)}"
        say({"e": "commit", "id": identity, "group": GROUP, "topic": TOPIC, "p": partition, "offset": offset})
        try:
            self.client.handle.commit(offsets=[TopicPartition(TOPIC, partition, offset)], asynchronous=True)
        except KafkaException:
            return
        while not answers:
            if self.client.lost is not None:
                return
            self.poll(COMMIT_POLL_S)
        if answers[0]:
            say({"e": "committed", "id": identity})


def processor():
    """Copies the input topic to another topic, exactly once: output and positions are committed in one transaction."""
    transactions = itertools.count()

    def make(client):
        return Consumer(
            settings(
                "processor",
                group_id=PROCESSING,
                auto_offset_reset="earliest",
                enable_auto_commit=False,
                isolation_level="read_committed",
                # A replaced client goes on sending heartbeats, and holds up the rebalance of its successor for this time.
                max_poll_interval_ms=SILENT_S * 1000,
                session_timeout_ms=6000,
                heartbeat_interval_ms=500,
                fetch_wait_max_ms=100,
                stats_cb=client.heard,
            )
        )

    keep(f"{NAME}-processor", make, lambda client: Processor(client, transactions).run())


class Processor:
    def __init__(self, client, transactions):
        self.consumer = client
        self.transactions = transactions
        # The producer, which is replaced after a fatal error.
        self.producer = None

    def is_lost(self):
        if self.producer is not None and self.producer.judge():
            self.consumer.lost = self.producer.lost
        return self.consumer.lost is not None

    def run(self):
        consumer = self.consumer.handle
        consumer.subscribe([INPUT])
        while not over.is_set() and not self.is_lost():
            try:
                if self.producer is None:
                    self.producer = self.start()
                self.producer.handle.poll(0)
                messages = [one for one in consumer.consume(500, 0.2) if one.error() is None]
                if messages:
                    self.process(messages)
            except KafkaException as error:
                if not self.abort(error.args[0]):
                    self.producer = None
                self.rewind()
        # An open transaction ends after its timeout.
        if not self.is_lost() and self.consumer.is_connected:
            self.consumer.is_closing = True
            consumer.close()

    def start(self):
        """A new producer, which fences the previous one."""
        # While librdkafka waits for a group coordinator that it has dropped, it looks for the new one only when another
        # connection changes its state (librdkafka issue 5511). Closing idle connections causes such changes.
        own = {"transactional_id": PROCESSING, "transaction_timeout_ms": 5000, "connections_max_idle_ms": 3000}
        producer = Client(lambda client: Producer(settings("processor", stats_cb=client.heard, **own)))
        producer.handle.init_transactions(10)
        return producer

    def process(self, messages):
        producer = self.producer.handle
        name = f"{PROCESSING}-{next(self.transactions)}"
        values, offsets = {}, {}
        for index, message in enumerate(messages):
            output = f"{OUTPUT}-{index % OUTPUT_PARTITIONS}"
            values.setdefault(output, []).append(f"{name}/{index} {message.value().decode()}")
            offsets[message.partition()] = message.offset() + 1
        named = {f"{INPUT}-{partition}": offset for partition, offset in offsets.items()}
        report({"e": "transaction", "t": name, "values": values, "offsets": named})
        producer.begin_transaction()
        for output, records in values.items():
            for record in records:
                producer.produce(OUTPUT, value=record, partition=int(output.rpartition("-")[2]))
        positions = [TopicPartition(INPUT, partition, offset) for partition, offset in offsets.items()]
        producer.send_offsets_to_transaction(positions, self.consumer.handle.consumer_group_metadata(), 10)
        report({"e": "committing", "t": name})
        self.commit()
        report({"e": "transactionCommitted", "t": name})

    def commit(self):
        while True:
            try:
                return self.producer.handle.commit_transaction(10)
            except KafkaException as error:
                if not error.args[0].retriable() or self.is_lost():
                    raise

    def abort(self, error):
        """Returns whether the producer can be used again."""
        if self.producer is None or not error.txn_requires_abort():
            return False
        try:
            self.producer.handle.abort_transaction(10)
            return True
        except KafkaException:
            return False

    def rewind(self):
        """Continues at the committed positions."""
        consumer = self.consumer.handle
        while not over.is_set() and not self.is_lost():
            try:
                for one in consumer.committed(consumer.assignment(), 5):
                    consumer.seek(TopicPartition(one.topic, one.partition, max(0, one.offset)))
                return
            except KafkaException:
                consumer.poll(0.1)


def report(event):
    say({"e": "processing", "group": PROCESSING, "event": event})


def attempt(admin, before, after, request):
    """Sends a request and reports its result.

    The result is unknown if the request fails or takes long: an abandoned attempt may still reach a node later.
    """
    # Triggers the statistics callback.
    admin.poll(0)
    say(before)
    begun = time.monotonic()
    try:
        for future in request().values():
            future.result(10)
        if time.monotonic() - begun > SURE_S:
            return False
        say(after)
        return True
    except Exception as error:
        if os.environ.get("CHAOS_CLIENT_LOG"):
            sys.stderr.write(f"{before} {error}\n")
        return False


def changes():
    numbers = itertools.count()

    def work(client):
        while not over.wait(ADMIN_INTERVAL_S) and client.lost is None:
            change(client.handle, next(numbers))

    def change(admin, number):
        timeouts = {"request_timeout": 5, "operation_timeout": 4}
        topic = f"{NAME}-made-{number}"
        made = {"topic": topic, "partitions": 2}
        create = lambda: admin.create_topics([NewTopic(topic, 2, 3)], **timeouts)
        if not attempt(admin, {"e": "creating", **made}, {"e": "created", **made}, create):
            return
        for value in (str(100001 + number), str(200001 + number)):
            entry = ConfigEntry("retention.ms", value, incremental_operation=AlterConfigOpType.SET)
            resource = ConfigResource(ConfigResource.Type.TOPIC, topic, incremental_configs=[entry])
            configured = {"topic": topic, "name": "retention.ms", "value": value}
            alter = lambda: admin.incremental_alter_configs([resource], request_timeout=5)
            attempt(admin, {"e": "configuring", **configured}, {"e": "configured", **configured}, alter)
        grown = {"topic": topic, "partitions": 4}
        grow = lambda: admin.create_partitions([NewPartitions(topic, 4)], **timeouts)
        is_sure = attempt(admin, {"e": "creating", **grown}, {"e": "created", **grown}, grow)
        if is_sure and number % 2 == 1:
            remove = lambda: admin.delete_topics([topic], **timeouts)
            attempt(admin, {"e": "deleting", "topic": topic}, {"e": "deleted", "topic": topic}, remove)

    make = lambda client: AdminClient(settings("admin", stats_cb=client.heard))
    keep(f"{NAME}-admin", make, work)


def guarded(name, run, *args):
    """Reports an exception of a thread, which would otherwise be lost."""
    try:
        run(*args)
    except Exception as error:
        say({"e": "wrong", "what": f"{name} failed: {error}"})


threads = [
    threading.Thread(target=guarded, args=(NAME, run, *args), daemon=True)
    for run, args in [
        (writer, (f"{NAME}-idempotent", 0, True, -1, False)),
        (writer, (f"{NAME}-all", 1, False, -1, False)),
        (writer, (f"{NAME}-leader", 2, False, 1, True)),
        (writer, (f"{NAME}-none", 2, False, 0, True)),
        (member, (1,)),
        (member, (2,)),
        (processor, ()),
        *([(changes, ())] if CHANGES_TOPICS else []),
    ]
]
for thread in threads:
    thread.start()
for line in sys.stdin:
    if line.strip() == "stop":
        break
over.set()
deadline = time.monotonic() + SETTLE_S + 5
for thread in threads:
    thread.join(max(0.1, deadline - time.monotonic()))
    if thread.is_alive():
        say({"e": "wrong", "what": f"{NAME} has not completed its requests within {SETTLE_S} s"})
        break
sys.stdout.write('{"e":"done"}\n')
sys.stdout.flush()
os._exit(0)
