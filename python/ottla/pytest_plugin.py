"""The fixtures, the marker and the report section. Nothing starts until a test asks for a fixture.

pytest imports this module in every run, so it must load in old versions too. Those lack most of the annotated types.
"""

from __future__ import annotations

from collections.abc import Generator, Iterator, Mapping
from contextlib import suppress
from typing import TYPE_CHECKING, Any

import pytest

from . import Broker, OttlaError, StartOptions

if TYPE_CHECKING:
    from pluggy import Result


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "ottla(**options): gives the test its own broker with these start options")


@pytest.fixture(scope="session")
def ottla_options() -> StartOptions:
    """The start options of all brokers. Override this fixture in the top conftest.py."""
    return {}


@pytest.fixture(scope="session")
def ottla_session(ottla_options: StartOptions) -> Iterator[Broker]:
    """The broker of this process, without a reset. Fixtures with a wide scope can take it."""
    with Broker(**ottla_options) as broker:
        yield broker


@pytest.fixture
def ottla(request: pytest.FixtureRequest, ottla_options: StartOptions) -> Iterator[Broker]:
    """A Kafka broker in the state right after its start."""
    if markers := list(request.node.iter_markers("ottla")):
        with Broker(**{**ottla_options, **_merge_markers(markers)}) as broker:
            yield broker
    else:
        shared: Broker = request.getfixturevalue("ottla_session")
        shared.reset()
        yield shared


def _merge_markers(closest_first: list[pytest.Mark]) -> dict[str, Any]:
    """Merges the markers of a test, its class and its module. The closest wins, and dictionaries merge by key."""
    merged: dict[str, Any] = {}
    for marker in reversed(closest_first):
        if marker.args:
            raise TypeError("pytest.mark.ottla takes only keyword arguments, such as brokers=3")
        for name, value in marker.kwargs.items():
            outer = merged.get(name)
            if name == "topics" and isinstance(value, list | tuple):
                # A name alone does not override the definition in an outer marker.
                value = {topic: {} for topic in value if topic not in (outer or ())}
            merged[name] = {**outer, **value} if isinstance(outer, Mapping) and isinstance(value, Mapping) else value
    return merged


# With `wrapper=True`, the import would fail before pluggy 1.1.
@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, Result[pytest.TestReport]]:
    outcome = yield
    if outcome.excinfo:
        return
    report = outcome.get_result()
    values = getattr(item, "funcargs", None) if report.failed and report.when != "teardown" else None
    # A project may have its own fixture of the same name, so look for the type.
    for broker in {value for value in (values or {}).values() if isinstance(value, Broker)}:
        with suppress(OttlaError, OSError):
            report.sections.append(("End of Ottla's trace", "\n".join(broker.trace_text().splitlines()[-200:])))
