"""A broker's process and its controls. docs/reference/api.md describes them under their names in camel case."""

import json
import subprocess
import warnings
from collections.abc import Sequence
from contextlib import closing, suppress
from datetime import UTC, datetime
from http.client import HTTPConnection
from pathlib import Path
from typing import Any, NamedTuple, Self, Unpack

from . import _types as t
from ._json import decode, decode_record, dump, encode_arguments, encode_record
from ._node import find_node


class Broker:
    """Starts a broker on free ports of 127.0.0.1, or a cluster if `brokers` is given. Use it in a `with` statement."""

    def __init__(self, **options: Unpack[t.StartOptions]) -> None:
        if unknown := options.keys() - (known := t.StartOptions.__annotations__):
            raise TypeError(f"{min(unknown)} is not a start option. These are: {', '.join(known)}")
        request, script = dump(encode_arguments(options)), Path(__file__).with_name("serve.cjs")
        self._node = subprocess.Popen([find_node(), script], stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)
        assert self._node.stdin and self._node.stdout
        try:
            with suppress(OSError):
                self._node.stdin.write(request + b"\n")
            # A module that NODE_OPTIONS preloads may print lines of its own.
            line = next((line for line in self._node.stdout if line.startswith(b"ottla:")), None)
            ready = json.loads(line[6:]) if line else {"error": "Node.js has ended; see its standard error"}
            if "error" in ready:
                raise t.OttlaError(f"Ottla did not start: {ready['error']}")
            for text in ready["warnings"]:
                warnings.warn(f"ottla: {text}", stacklevel=2)
        except BaseException:
            self._node.terminate()
            self.close()
            raise
        self.bootstrap_servers: str = ready["bootstrapServers"]
        self.http_url: str = ready["httpUrl"]
        self.registry_url: str | None = ready["registryUrl"]
        self.console_url: str | None = ready["consoleUrl"]

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Stops the broker for good, and deletes its data."""
        if self._node.stdin and not self._node.stdin.closed:
            # Closing the pipe is not enough, because a forked child of this process may hold it open.
            with suppress(subprocess.TimeoutExpired):
                self._node.communicate(b"stop\n", timeout=30)
            with self._node:
                self._node.kill()

    def control(self, route: str, /, **arguments: Any) -> Any:
        """Calls a route of docs/testing/http-controls.md#routes with its own names and units, and returns its JSON."""
        __tracebackhide__ = True
        if self._node.poll() is not None:
            raise t.OttlaError(f"{route}: the broker's process has ended with status {self._node.returncode}")
        # Unlike urllib, http.client ignores HTTP_PROXY. The broker limits its own waits.
        with closing(HTTPConnection(self.http_url.removeprefix("http://"), timeout=None)) as connection:
            connection.request("POST", f"/test/{route}", dump(arguments))
            response = connection.getresponse()
            text = response.read().decode()
        if response.status != 200:
            raise (t.OttlaTimeoutError if response.status == 424 else t.OttlaError)(json.loads(text)["error"])
        return text if route == "trace/text" else json.loads(text)

    def _call(self, route: str, /, **arguments: Any) -> Any:
        __tracebackhide__ = True
        return self.control(route, **encode_arguments(arguments))

    def create_topics(self, topics: t.Topics, timeout: t.Timeout = None) -> None:
        self._call("createTopics", topics=topics, timeout=timeout)

    def produce(self, topic: str, *records: Any, **options: Unpack[t.ProduceOptions]) -> list[t.Position]:
        """Writes values or Records. Anything but text, bytes and None becomes JSON."""
        if misplaced := options.keys() & t.Record.__annotations__:
            raise t.OttlaError(f"{min(misplaced)} belongs to a record: produce(topic, Record({min(misplaced)}=...))")
        if len(records) == 1 and isinstance(records[0], list | tuple):
            if any(isinstance(one, t.Record) for one in records[0]):
                records = tuple(records[0])
            else:
                advice = "Pass *values for a record of each item, or Record(values) for one record"
                warnings.warn(f"ottla: the list is written as one JSON value. {advice}", stacklevel=2)
        positions = self._call("produce", topic=topic, records=[encode_record(one) for one in records], **options)
        return [decode(t.Position, position) for position in positions]

    def records(self, topic: str, **options: Unpack[t.RecordsOptions]) -> list[t.Record]:
        """Returns the records by partition and offset. With `count`, it waits until there are so many."""
        return [decode_record(record) for record in self._call("records", topic=topic, metadata=True, **options)]

    def group_stable(self, group: str, members: int | None = None, timeout: t.Timeout = None) -> list[t.Member]:
        """Waits until a group has finished rebalancing, and returns its members."""
        stable = self._call("groupStable", group=group, members=members, timeout=timeout)
        return [decode(t.Member, member) for member in stable["members"]]

    def consumed(self, group: str, topics: Sequence[str] | None = None, timeout: t.Timeout = None) -> None:
        """Waits until a group has committed all records."""
        self._call("consumed", group=group, topics=topics, timeout=timeout)

    def offsets(self, group: str, timeout: t.Timeout = None) -> list[t.GroupOffset]:
        return [decode(t.GroupOffset, one) for one in self._call("offsets", group=group, timeout=timeout)]

    def evict(
        self, group: str, *, member_id: str | None = None, client_id: str | None = None, timeout: t.Timeout = None
    ) -> list[str]:
        """Removes members, by default all, as if their sessions had expired. Returns their ids."""
        return list(self._call("evict", group=group, member_id=member_id, client_id=client_id, timeout=timeout))

    def rebalance(self, group: str, timeout: t.Timeout = None) -> None:
        self._call("rebalance", group=group, timeout=timeout)

    def rewind(
        self, group: str, topics: Sequence[str] | None = None, to: t.RewindTarget = None, timeout: t.Timeout = None
    ) -> None:
        self._call("rewind", group=group, topics=topics, to=to, timeout=timeout)

    def configure_group(self, group: str, config: t.Config, timeout: t.Timeout = None) -> None:
        self._call("configureGroup", group=group, config=config, timeout=timeout)

    def fault(self, **options: Unpack[t.FaultOptions]) -> Fault:
        return Fault(self, self._call("fault", **options)["id"])

    def partition(self, *sides: Sequence[int]) -> None:
        """Cuts the network between lists of node ids, until `heal`."""
        self._call("partition", sides=sides)

    def heal(self) -> None:
        self._call("heal")

    def stop(self, node: int | None = None) -> None:
        """Shuts the broker down, or this node of a cluster. `start` brings it back with its address and data."""
        self._call("stop", node=node)

    def kill(self, node: int | None = None) -> None:
        self._call("kill", node=node)

    def start(self, node: int | None = None) -> None:
        self._call("start", node=node)

    def now(self) -> datetime:
        return datetime.fromtimestamp(self._call("clock/now")["now"] / 1000, UTC)

    def advance(self, duration: t.Duration) -> None:
        self._call("clock/advance", duration=duration)

    def reset(self) -> None:
        self._call("reset")

    def snapshot(self) -> int:
        return int(self._call("snapshot")["id"])

    def restore(self, snapshot: int) -> None:
        self._call("restore", id=snapshot)

    def remove_snapshot(self, snapshot: int) -> None:
        self._call("snapshot/remove", id=snapshot)

    def trace(self, **filters: Unpack[t.RequestFilter]) -> t.Trace:
        trace = self._call("trace", **filters)
        requests = [decode(t.TracedRequest, request) for request in trace["requests"]]
        rebalances = [decode(t.TracedRebalance, rebalance) for rebalance in trace["rebalances"]]
        return t.Trace(requests, rebalances, trace["dropped"], trace.get("warnings", []))

    def trace_text(self, **filters: Unpack[t.RequestFilter]) -> str:
        return str(self._call("trace/text", **filters))


class Fault(NamedTuple):
    broker: Broker
    id: int

    @property
    def hits(self) -> int:
        return int(self.broker._call("fault/hits", id=self.id)["hits"])

    def hit(self, count: int = 1, timeout: t.Timeout = None) -> None:
        """Waits until the fault has so many hits, including earlier ones."""
        self.broker._call("fault/hit", id=self.id, count=count, timeout=timeout)

    def remove(self) -> None:
        self.broker._call("fault/remove", id=self.id)
