"""Checks of the serializers. registry/serializers.ts describes the plan."""

import json
import os

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.schema_registry import Schema, SchemaReference, SchemaRegistryClient, SchemaRegistryError
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, json_format, message_factory

import report

PLAN = json.loads(os.environ["COMPAT_PLAN"])
KAFKA = {"bootstrap.servers": report.BOOTSTRAP}
REGISTRY = {"url": PLAN["url"]}
if login := PLAN.get("login"):
    REGISTRY["basic.auth.user.info"] = f"{login['username']}:{login['password']}"
    KAFKA |= {
        "security.protocol": "SASL_PLAINTEXT",
        "sasl.mechanism": "PLAIN",
        "sasl.username": login["username"],
        "sasl.password": login["password"],
    }


def order_class(version):
    files = json_format.ParseDict(PLAN["descriptors"][version], descriptor_pb2.FileDescriptorSet())
    return message_factory.GetMessages(files.file)["shop.Order"]


def encode(task, version, order):
    client, kind = SchemaRegistryClient(REGISTRY), task["format"]
    context = SerializationContext(task["topic"], MessageField.VALUE)
    if kind == "PROTOBUF":
        message = order_class(version)
        return ProtobufSerializer(message, client)(message(**order), context)
    texts, subject = PLAN["schemas"][kind], task["topic"] + "-customer"
    client.register_schema(subject, Schema(texts["customer"], kind))
    schema = Schema(texts["orders"][version], kind, [SchemaReference(texts["name"], subject, 1)])
    serializer = AvroSerializer(client, schema) if kind == "AVRO" else JSONSerializer(schema, client)
    return serializer(order, context)


def decode(task, value):
    client = SchemaRegistryClient(REGISTRY)
    context = SerializationContext(task["topic"], MessageField.VALUE)
    if task["format"] == "AVRO":
        return AvroDeserializer(client)(value, context)
    if task["format"] == "JSON":
        return JSONDeserializer(None, schema_registry_client=client)(value, context)
    deserializer = ProtobufDeserializer(order_class(1), schema_registry_client=client)
    return json_format.MessageToDict(deserializer(value, context))


def write(task, _closers):
    producer, errors = Producer(KAFKA), []
    for version, order in enumerate(PLAN["orders"]):
        producer.produce(task["topic"], encode(task, version, order), on_delivery=lambda error, _: errors.append(error))
    producer.flush(30)
    report.same(errors, [None, None])


def refuse(task, _closers):
    try:
        encode(task, 2, PLAN["incompatibleOrder"])
    except SchemaRegistryError as error:
        report.same(error.http_status_code, task["status"], str(error))
    else:
        raise AssertionError("the registry accepted the schema")


def read(task, closers):
    consumer = Consumer(KAFKA | {"group.id": "python", "enable.auto.commit": False, "fetch.wait.max.ms": 50})
    closers.append(consumer.close)
    consumer.assign([TopicPartition(task["topic"], 0, 0)])
    messages = consumer.consume(len(PLAN["orders"]), 30)
    report.same([decode(task, message.value()) for message in messages], PLAN["orders"])


ACTIONS = {"write": write, "refuse": refuse, "read": read}
for next_task in PLAN["tasks"]:
    report.check(next_task["name"], lambda closers: ACTIONS[next_task["action"]](next_task, closers))
report.write({"done": True})
