import pytest
from confluent_kafka import Producer


def send_order(bootstrap_servers, order):
    producer = Producer({"bootstrap.servers": bootstrap_servers})
    producer.produce("orders", order)
    producer.flush()


@pytest.mark.parametrize("order", ["tea", "coffee"])
def test_each_test_has_an_empty_broker(ottla, order):
    send_order(ottla.bootstrap_servers, order)

    assert ottla.control("records", topic="orders") == [{"key": None, "value": order}]


def test_an_order_survives_a_leader_change(ottla):
    ottla.control("createTopics", topics={"orders": 1})
    fault = ottla.control("fault", api="Produce", topic="orders", error="NOT_LEADER_OR_FOLLOWER", times=2)

    send_order(ottla.bootstrap_servers, "tea")

    assert ottla.control("fault/hits", **fault) == {"hits": 2}
    assert ottla.control("records", topic="orders") == [{"key": None, "value": "tea"}]
