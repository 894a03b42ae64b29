"""Converts between Python's names and values and the broker's JSON."""

import json
import re
from base64 import b64decode, b64encode
from collections.abc import Callable, Mapping
from datetime import UTC, date, datetime, time, timedelta
from decimal import Decimal
from pathlib import Path, PurePath
from typing import Any
from uuid import UUID

from ._types import Record

# Tells the text of a schema from a path, by the same rule as the broker.
SCHEMA_TEXT = re.compile(r'^\s*["\[]|[{;\n]')


def to_camel_case(name: str) -> str:
    return re.sub(r"_([a-z])", lambda match: match[1].upper(), name)


def encode_arguments(arguments: Mapping[str, Any]) -> dict[str, Any]:
    """Leaves out None, and converts names, times, durations and the definitions of topics. Reads schema files."""
    encoded = {to_camel_case(name): value for name, value in arguments.items() if value is not None}
    for name, value in encoded.items():
        if isinstance(value, datetime):
            encoded[name] = value.astimezone(UTC).isoformat(timespec="milliseconds")
        elif name in ("timeout", "delay", "duration") and not isinstance(value, str):
            encoded[name] = f"{round((value.total_seconds() if isinstance(value, timedelta) else value) * 1000)}ms"
        elif name == "topics" and isinstance(value, dict):
            encoded[name] = {key: encode_arguments(one) if isinstance(one, dict) else one for key, one in value.items()}
        elif name.endswith("Schema") and isinstance(value, str | PurePath):
            if isinstance(value, PurePath) or not SCHEMA_TEXT.search(value):
                # The routes read no files. The extension is needed because {"type": "string"} is a JSON Schema too.
                kind = {"type": "AVRO"} if Path(value).suffix.lower() == ".avsc" else {}
                encoded[name] = {"schema": Path(value).read_text("utf-8-sig"), **kind}
    return encoded


def dump(arguments: Mapping[str, Any]) -> bytes:
    def to_json(value: object) -> object:
        if isinstance(value, bytes | bytearray):
            return {"hex": value.hex()}
        if not isinstance(value, date | time | Decimal | UUID | PurePath):
            raise TypeError(f"cannot send a value of type {type(value).__name__} as JSON")
        return value.isoformat() if isinstance(value, date | time) else str(value)

    return json.dumps(arguments, default=to_json, allow_nan=False, ensure_ascii=False).encode()


def decode[T](kind: Callable[..., T], given: Mapping[str, Any]) -> T:
    """Builds a result from the fields that its class declares."""
    return kind(**{name: given.get(to_camel_case(name)) for name in kind.__annotations__})


def convert_all(given: Any, convert: Callable[[Any], Any]) -> Any:
    """Converts a key, a value, or each value of the headers."""
    if isinstance(given, Mapping):
        return {name: convert_all(one, convert) for name, one in given.items()}
    if isinstance(given, list | tuple):
        return [convert_all(one, convert) for one in given]
    return None if given is None else convert(given)


def to_base64(content: str | bytes | bytearray) -> str:
    return b64encode(content.encode() if isinstance(content, str) else content).decode()


def encode_record(given: object) -> dict[str, Any]:
    record = given if isinstance(given, Record) else Record(given)
    encoded = encode_arguments({"partition": record.partition, "timestamp": record.timestamp})
    # Kafka's clients give headers as a list of pairs, or as None.
    pairs: list[Any] = list(record.headers.items() if isinstance(record.headers, Mapping) else record.headers or ())
    if not all(isinstance(pair, list | tuple) and len(pair) == 2 and isinstance(pair[0], str) for pair in pairs):
        raise TypeError('headers must be like {"source": b"web"} or [("source", b"web")]')
    if lists := [(name, values if isinstance(values, list | tuple) else [values]) for name, values in pairs]:
        encoded["headersBase64"] = [(name, convert_all(one, to_base64)) for name, values in lists for one in values]
    for name, content in {"key": record.key, "value": record.value}.items():
        if isinstance(content, bytes | bytearray):
            name, content = f"{name}Base64", to_base64(content)
        encoded[name] = content
    return encoded


def decode_record(given: Mapping[str, Any]) -> Record:
    binary = {name[:-6]: convert_all(one, b64decode) for name, one in given.items() if name.endswith("Base64")}
    return decode(Record, {"headers": {}, **given, **binary})
