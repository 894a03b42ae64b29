"""The arguments and results of the controls. docs/reference/api.md describes them under their names in camel case."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from pathlib import PurePath
from typing import Any, Literal, NamedTuple, TypedDict

Duration = float | timedelta | str  # A number is seconds. Text has a unit, as in '8d'.
Timeout = Duration | None
FilePath = str | PurePath
RewindTarget = Literal["earliest", "latest"] | int | datetime | None
Config = Mapping[str, str | int | float | bool | Sequence[str]]
Topics = Sequence[str] | Mapping[str, int | Mapping[str, Any]]


class OttlaError(Exception):
    """Ottla could not start, or has refused a call. The message is that of the broker."""


class OttlaTimeoutError(OttlaError, TimeoutError):
    """A call has waited in vain. The message shows the records that arrived, or the state of the group."""


class StartOptions(TypedDict, total=False):
    brokers: int
    options: Config
    seed: FilePath
    topics: Topics
    schemas: Mapping[str, Any]
    groups: Mapping[str, Mapping[str, Config]]
    registry: bool | int
    console: bool | int
    clock: Literal["real", "virtual"]
    transient_errors: bool
    port: int
    log: bool


class FormatOptions(TypedDict, total=False):
    key_format: str
    value_format: str
    key_subject: str
    value_subject: str
    key_message: str
    value_message: str
    key_schema: Any
    value_schema: Any
    timeout: Duration


class ProduceOptions(FormatOptions, total=False):
    key_version: int
    value_version: int


class RecordsOptions(FormatOptions, total=False):
    count: int
    format: Literal["text", "json", "bytes"]
    filter: str
    partition: int
    from_offset: int
    uncommitted: bool


class RequestFilter(TypedDict, total=False):
    api: str | Sequence[str]
    topic: str
    group: str
    client_id: str
    node_id: int


class FaultOptions(RequestFilter, total=False):
    partition: int
    error: str | int
    disconnect: bool
    no_response: bool
    lose_response: bool
    delay: Duration
    skip: int
    times: int
    probability: float
    seed: int


@dataclass(frozen=True)
class Record:
    value: Any
    key: Any = None
    # Any admits the clients' list of pairs, while the headers of a result can still be indexed by name.
    headers: Mapping[str, str | bytes | None | Sequence[str | bytes | None]] | Any = field(default_factory=dict)
    partition: int | None = None
    timestamp: int | datetime | None = None
    offset: int | None = None


class Position(NamedTuple):
    partition: int
    offset: int


class GroupOffset(NamedTuple):
    topic: str
    partition: int
    offset: int | None
    end: int
    lag: int


class Member(NamedTuple):
    member_id: str
    client_id: str
    assignment: dict[str, list[int]]


class TracedRequest(NamedTuple):
    timestamp: int
    node_id: int
    client_id: str | None
    api: str
    version: int
    topics: list[str]
    groups: list[str]
    request: dict[str, Any] | None
    response: dict[str, Any] | None
    errors: list[str]
    duration_ms: float | None
    fault: str | None


class TracedRebalance(NamedTuple):
    timestamp: int
    node_id: int
    group: str
    generation: int
    reason: str


class Trace(NamedTuple):
    requests: list[TracedRequest]
    rebalances: list[TracedRebalance]
    dropped: int
    warnings: list[str]
