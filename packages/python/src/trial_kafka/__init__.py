"""A simulated Kafka cluster for tests, with faults on demand and a verdict."""

from ._cluster import Cluster, Options
from ._server import TrialError

__all__ = ["Cluster", "Options", "TrialError"]
