"""Runs the command `ottla check`."""

import json
import os
import subprocess
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Literal, NamedTuple

from ._json import decode, encode_arguments
from ._node import COMMAND, find_node
from ._types import FilePath, OttlaError, Timeout

Verdict = Literal["pass", "fail", "not shown"]
Allowance = Literal["start-at-end", "out-of-order", "weak-acks", "overlap"] | str  # Or "reads-back:TOPIC".


class Scenario(NamedTuple):
    name: str
    verdict: Verdict
    note: str


class Finding(NamedTuple):
    kind: Literal["lost", "repeated", "out of order", "stalled"]
    scenario: str
    key: str
    partition: int
    offset: int
    cause: str


@dataclass(frozen=True)
class Report:
    verdict: Verdict
    seed: int
    text: str = field(repr=False)
    scenarios: list[Scenario]
    findings: list[Finding]
    advice: list[str]
    warnings: list[str]
    counts: dict[str, int] = field(default_factory=dict)
    output: str = field(default="", repr=False)
    untried: list[str] = field(default_factory=list)

    @property
    def passed(self) -> bool:
        return self.verdict == "pass"

    def __bool__(self) -> bool:
        return self.passed  # Otherwise `assert check(...)` could never fail.


def check(
    command: Sequence[FilePath],
    *,
    topic: str,
    group: str,
    done: FilePath | None = None,
    done_command: str | None = None,
    output: str | None = None,
    dependencies: Sequence[str] = (),
    dead_letters: Sequence[str] = (),
    input: FilePath | None = None,
    scenarios: Sequence[str] | None = None,
    seed: int | None = None,
    exactly_once: bool = False,
    filter: bool | None = None,
    allow: Sequence[Allowance] = (),
    keys: int | None = None,
    partitions: int | None = None,
    port: int | None = None,
    seed_file: FilePath | None = None,
    env: Mapping[str, str] | None = None,
    cwd: FilePath | None = None,
    timeout: Timeout = None,
    flags: Sequence[str] = (),
) -> Report:
    """Crashes a consumer on a temporary broker, and reports lost and repeated records. `env` adds variables."""
    if any(isinstance(each, str) for each in (command, scenarios, dependencies, dead_letters, allow)):
        raise TypeError("command, scenarios, allow, dependencies and dead_letters are lists, such as ['app', '-v']")
    values = {"topic": topic, "group": group, "done": done, "output": output, "input": input, "random-seed": seed}
    values |= encode_arguments({"timeout": timeout, "partitions": partitions, "seed": seed_file})
    values |= {"keys": keys, "port": port, "done-command": done_command}
    pairs = [*values.items(), *(("scenario", name) for name in scenarios or [])]
    pairs += [("dead-letter", name) for name in dead_letters] + [("dependency", name) for name in dependencies]
    pairs += [("allow", name) for name in allow]
    named = [word for name, value in pairs if value is not None for word in (f"--{name}", str(value))]
    named += ["--exactly-once"] * exactly_once
    named += [] if filter is None else ["--filter" if filter else "--no-filter"]
    words = [find_node(), COMMAND, "check", "--json", "--stop-with-parent", *named, *flags, "--", *command]
    pipe, variables = subprocess.PIPE, {**os.environ, **(env or {})}
    with subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=pipe, stderr=pipe, env=variables, cwd=cwd) as node:
        try:
            stdout, stderr = (text.decode(errors="replace") for text in node.communicate())
        except BaseException:
            # After SIGKILL, which subprocess.run would send, the command could not stop the consumer.
            node.terminate()
            node.communicate()
            raise
    try:
        report = json.loads(stdout)
        report["scenarios"] = [decode(Scenario, scenario) for scenario in report["scenarios"]]
        report["findings"] = [decode(Finding, finding) for finding in report["findings"]]
    except ValueError, KeyError:
        raise OttlaError(f"ottla check ended with status {node.returncode}: {(stderr + stdout).strip()}") from None
    return decode(Report, report)
