"""A Kafka broker for tests. Take the pytest fixture `ottla`, or use `Broker()`. See docs/testing/python.md."""

from ._broker import Broker, Fault
from ._check import Report, check
from ._types import OttlaError, OttlaTimeoutError, Record, StartOptions

__all__ = ["Broker", "Fault", "OttlaError", "OttlaTimeoutError", "Record", "Report", "StartOptions", "check"]
