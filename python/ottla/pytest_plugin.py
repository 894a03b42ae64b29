"""The fixtures, the marker and the report section. Nothing starts until a test asks for a fixture."""

from collections.abc import Generator, Iterator
from contextlib import suppress

import pytest

from . import Broker, OttlaError, StartOptions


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
    if marker := request.node.get_closest_marker("ottla"):
        with Broker(*marker.args, **{**ottla_options, **marker.kwargs}) as broker:
            yield broker
    else:
        shared: Broker = request.getfixturevalue("ottla_session")
        shared.reset()
        yield shared


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    report = yield
    values = getattr(item, "funcargs", None) if report.failed and report.when != "teardown" else None
    # A project may have its own fixture of the same name, so look for the type.
    for broker in {value for value in (values or {}).values() if isinstance(value, Broker)}:
        with suppress(OttlaError, OSError):
            report.sections.append(("End of Ottla's trace", "\n".join(broker.trace_text().splitlines()[-200:])))
    return report
