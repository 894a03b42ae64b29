import json
import time
from datetime import UTC, datetime, timedelta
from decimal import Decimal
from urllib.request import ProxyHandler, build_opener

import pytest
from confluent_kafka import Consumer, Producer
from confluent_kafka.admin import AdminClient, ConfigResource

from ottla import Broker, OttlaError, OttlaTimeoutError, Record

PAYMENT = {
    "type": "record",
    "name": "Payment",
    "fields": [
        {"name": "id", "type": "long"},
        {"name": "amount", "type": {"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2}},
        {"name": "at", "type": {"type": "long", "logicalType": "timestamp-millis"}},
    ],
}


def send(ottla, *values, **config):
    producer = Producer({"bootstrap.servers": ottla.bootstrap_servers, "retry.backoff.ms": 1, **config})
    for value in values:
        producer.produce("orders", value)
    assert producer.flush(30) == 0


def values_of(ottla, **options):
    return [record.value for record in ottla.records("orders", **options)]


def poll(consumer):
    deadline = time.monotonic() + 30
    while (message := consumer.poll(0.1)) is None:
        assert time.monotonic() < deadline
    return message


@pytest.fixture
def consumer(ottla):
    ottla.produce("orders", "ink", "paper")
    config = {"group.id": "billing", "client.id": "anna", "auto.offset.reset": "earliest", "enable.auto.commit": False}
    consumer = Consumer({"bootstrap.servers": ottla.bootstrap_servers, "heartbeat.interval.ms": 50, **config})
    consumer.subscribe(["orders"])
    yield consumer
    consumer.close()


@pytest.mark.parametrize("codec", ["gzip", "snappy", "lz4", "zstd"])
def test_compressed_batches_are_checked_and_read(ottla, codec):
    # The broker hands a batch of more than 8 MiB to a worker thread, which loads the codec again.
    for values in (["ink" * 100], ["paper" * 1_800_000]):
        ottla.reset()
        send(ottla, *values, **{"compression.type": codec, "message.max.bytes": 10_000_000})
        assert values_of(ottla) == values
        request = ottla.trace(api="Produce").requests[-1].request
        assert request["topicData"][0]["partitionData"][0]["records"]["bytes"] < len(values[0]) / 2


def test_a_record_keeps_all_its_fields(ottla):
    ottla.create_topics({"orders": {"partitions": 2, "replication_factor": 1, "config": {"retention.ms": -1}}})
    noon = datetime(2025, 1, 31, 12, tzinfo=UTC)
    headers = {"trace_id": "é", "hops": ["a", None]}
    positions = ottla.produce("orders", None, Record({"item_id": 2**60 + 1}, "anna", headers, 1, noon))

    assert [(position.partition, position.offset) for position in positions] == [(0, 0), (1, 0)]
    assert values_of(ottla) == [None, '{"item_id":1152921504606846977}']
    expected = Record({"item_id": 2**60 + 1}, "anna", headers, partition=1, timestamp=1738324800000, offset=0)
    assert ottla.records("orders", format="json", partition=1) == [expected]


def test_bytes_can_be_copied(ottla):
    ottla.produce("drafts", "skipped", Record(b"\xff\x00", key=b"", headers={"a": [b"\xfe", "b"]}), None)
    ottla.produce("orders", *ottla.records("drafts", format="bytes", from_offset=1))

    copies = [(one.value, one.key, one.headers) for one in ottla.records("orders", format="bytes")]
    assert copies == [(b"\xff\x00", b"", {"a": [b"\xfe", b"b"]}), (None, None, {})]


def test_headers_can_be_the_pairs_of_a_client(ottla, consumer):
    pairs = [("trace-id", b"\xff"), ("source", None), ("trace-id", b"2")]
    ottla.produce("orders", *(Record("ink", headers=headers) for headers in (pairs, [], None)))
    assert [poll(consumer).headers() for _ in range(5)][2:] == [pairs, None, None]

    for headers in (("id", "42"), [("id",)], [(b"id", b"42")], "id"):
        with pytest.raises(TypeError, match="headers must be like"):
            ottla.produce("orders", Record("ink", headers=headers))


def test_a_schema_can_be_a_file_and_its_fields_can_be_bytes(ottla, tmp_path):
    files = {
        "blob.avsc": json.dumps({"type": "record", "name": "Blob", "fields": [{"name": "data", "type": "bytes"}]}),
        "blob.proto": 'syntax = "proto3"; message Blob { bytes data = 1; }',
        "key.avsc": '\ufeff{"type": "string"}',
    }
    for name, text in files.items():
        (tmp_path / name).write_text(text, "utf-8")
    record = Record({"data": b"\xff\x00"}, key="a")
    for schema in (str(tmp_path / "blob.avsc"), tmp_path / "blob.proto", files["blob.proto"]):
        ottla.produce("orders", record, key_schema=tmp_path / "key.avsc", value_schema=schema)

    stored = [(one.key, one.value) for one in ottla.records("orders", format="bytes")]
    assert stored == [(b"\x02a", b"\x04\xff\x00")] + [(b"\x02a", b"\x0a\x02\xff\x00")] * 2
    assert values_of(ottla, value_schema=tmp_path / "blob.proto", from_offset=2) == [{"data": {"hex": "ff00"}}]
    with pytest.raises(FileNotFoundError, match="missing.avsc"):
        ottla.produce("orders", record, value_schema="missing.avsc")


def test_produce_explains_the_forms_of_other_libraries(ottla):
    with pytest.warns(UserWarning, match=r"one JSON value. Pass \*values"):
        ottla.produce("orders", [1, 2])
    ottla.produce("orders", Record([3]))
    ottla.produce("orders", [Record("ink"), "paper"])
    for name in ("key", "value", "headers", "partition", "timestamp"):
        with pytest.raises(OttlaError, match=rf"Record\({name}="):
            ottla.produce("orders", "pen", **{name: 1})
    assert values_of(ottla) == ["[1,2]", "[3]", "ink", "paper"]


def test_errors_have_the_message_of_the_broker(ottla):
    ottla.produce("orders", "ink")
    with pytest.raises(OttlaTimeoutError, match=r"(?s)50 ms.*ink"):
        ottla.records("orders", count=2, timeout=0.05)
    with pytest.raises(OttlaError, match="NOT_LEADER_OR_FOLLOWER"):
        ottla.fault(error="NOT_LEADER_OR_FOLOWER")
    with pytest.raises(OttlaError, match="need a cluster"):
        ottla.heal()
    with pytest.raises(TypeError, match="of type set"):
        ottla.produce("orders", {"ink"})


def test_a_fault_hits_until_it_is_removed(ottla):
    fault = ottla.fault(api="Produce", client_id="shop", delay=timedelta(milliseconds=20))
    send(ottla, "ink", **{"client.id": "shop"})
    fault.remove()
    send(ottla, "paper", **{"client.id": "shop"})

    assert fault.hits == 1
    requests = ottla.trace(api="Produce").requests
    assert [(request.client_id, request.fault) for request in requests] == [("shop", "delay"), ("shop", None)]
    assert requests[0].duration_ms >= 19
    assert "Produce" in ottla.trace_text(client_id="shop")
    assert "Produce" not in ottla.trace_text(client_id="other")


def test_a_test_can_wait_for_a_group(ottla, consumer):
    first = poll(consumer)
    [member] = ottla.group_stable("billing", members=1, timeout=30)
    assert (member.client_id, member.assignment) == ("anna", {"orders": [0]})
    assert ottla.trace().rebalances[0].group == "billing"

    consumer.commit(first, asynchronous=False)
    with pytest.raises(TimeoutError):
        ottla.consumed("billing", timeout="10ms")
    consumer.commit(poll(consumer), asynchronous=False)
    ottla.consumed("billing", topics=["orders"])


def test_a_test_can_wait_for_a_later_request(ottla):
    fault = ottla.fault(api="Produce", skip=1, times=1, lose_response=True)
    send(ottla, "ink")
    with pytest.raises(OttlaTimeoutError):
        fault.hit(timeout=0.01)
    send(ottla, "paper")
    fault.hit()
    assert values_of(ottla) == ["ink", "paper", "paper"]


def test_a_test_can_change_a_group(ottla, consumer):
    consumer.commit(poll(consumer), asynchronous=False)
    [position] = ottla.offsets("billing")
    assert (position.topic, position.partition, position.offset, position.end, position.lag) == ("orders", 0, 1, 2, 1)
    [member] = ottla.group_stable("billing")
    before = len(ottla.trace().rebalances)
    ottla.rebalance("billing")
    assert len(ottla.trace().rebalances) == before + 1
    with pytest.raises(OttlaError):
        ottla.evict("billing", client_id="other")
    assert ottla.evict("billing", member_id=member.member_id) == [member.member_id]

    for to, offset in (("latest", 2), (datetime(2025, 1, 31), 0), (1, 1)):
        ottla.rewind("billing", topics=["orders"], to=to)
        assert ottla.offsets("billing")[0].offset == offset


def test_a_seed_file_and_group_configs(tmp_path):
    seed = tmp_path / "seed.yaml"
    seed.write_text(
        "records: { orders: [ink] }\ngroups: { workers: { config: { share.isolation.level: read_uncommitted } } }"
    )
    with Broker(seed=seed) as kafka:
        kafka.produce("orders", "paper")
        kafka.reset()
        assert values_of(kafka) == ["ink"]
        kafka.configure_group("workers", {"share.auto.offset.reset": "earliest"})
        admin = AdminClient({"bootstrap.servers": kafka.bootstrap_servers})
        [described] = admin.describe_configs([ConfigResource("group", "workers")]).values()
        config = described.result(30)
        assert config["share.isolation.level"].value == "read_uncommitted"
        assert config["share.auto.offset.reset"].value == "earliest"


def test_snapshots_and_restarts(ottla):
    ottla.produce("orders", "ink")
    snapshot = ottla.snapshot()
    ottla.produce("orders", "paper")
    ottla.restore(snapshot)
    ottla.stop()
    with pytest.raises(OttlaError):
        ottla.records("orders")
    ottla.start()
    assert values_of(ottla) == ["ink"]

    ottla.remove_snapshot(snapshot)
    with pytest.raises(OttlaError, match="no snapshot"):
        ottla.restore(snapshot)


@pytest.mark.ottla(clock="virtual", options={"node.id": 0}, schemas={"orders-value": PAYMENT}, console=True)
def test_start_options(ottla):
    now = ottla.now()
    ottla.produce("orders", {"id": 2**53 + 1, "amount": Decimal("12.50"), "at": now})
    [payment] = values_of(ottla)
    assert (payment["id"], payment["amount"]) == (2**53 + 1, 12.5)
    assert datetime.fromisoformat(payment["at"].replace("Z", "+00:00")) == now
    for url, text in ((f"{ottla.registry_url}/subjects", b"orders-value"), (ottla.console_url, b"<html")):
        with build_opener(ProxyHandler({})).open(url) as response:
            assert text in response.read()

    ottla.advance(timedelta(days=8))
    assert ottla.now() - now >= timedelta(days=8)
    assert values_of(ottla) == []
    with pytest.raises(OttlaError, match="this is node 0"):
        ottla.stop(1)


@pytest.mark.ottla(brokers=3, topics=["orders"])
def test_a_cluster(ottla):
    assert len(ottla.bootstrap_servers.split(",")) == 3
    ottla.partition([1], [2, 3])
    ottla.heal()
    send(ottla, "ink")
    ottla.kill(3)
    ottla.start(3)
    assert values_of(ottla, timeout=30) == ["ink"]


@pytest.mark.ottla(transient_errors=True)
def test_a_producer_retries_transient_errors(ottla):
    producer = Producer({"bootstrap.servers": ottla.bootstrap_servers, "transactional.id": "till"})
    producer.init_transactions(30)
    for value in ("ink", "paper"):
        producer.begin_transaction()
        producer.produce("fresh", value, partition=0)
        producer.commit_transaction(30)
    assert [record.value for record in ottla.records("fresh", count=2)] == ["ink", "paper"]
    assert "CONCURRENT_TRANSACTIONS" in ottla.trace_text()
