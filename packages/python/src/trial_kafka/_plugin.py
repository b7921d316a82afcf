"""The pytest plugin: a fresh cluster for each test, whose verdict can fail the test."""

import os
from collections.abc import Generator, Iterator

import pytest

from ._cluster import Cluster, Options, serve_arguments
from ._server import TrialError

Clusters = dict[tuple[str, ...], Cluster]
CLUSTER = pytest.StashKey[Cluster]()


@pytest.fixture(scope="session")
def trial_options() -> Options:
    """The options of the `trial` fixture. Override this fixture to change them."""
    return Options()


@pytest.fixture(scope="session")
def _trial_clusters() -> Iterator[Clusters]:
    """The running clusters, by their arguments."""
    if os.environ.get("TRIAL_CONTROL") and int(os.environ.get("PYTEST_XDIST_WORKER_COUNT", "1")) > 1:
        raise TrialError("parallel tests cannot share a joined cluster: run pytest with `-n 0`")
    clusters: Clusters = {}
    yield clusters
    for cluster in clusters.values():
        cluster.close()


@pytest.fixture
def trial(request: pytest.FixtureRequest, trial_options: Options, _trial_clusters: Clusters) -> Cluster:
    """A fresh Kafka cluster. The test fails unless the cluster's verdict is ok."""
    arguments = serve_arguments(trial_options)
    if arguments not in _trial_clusters:
        _trial_clusters[arguments] = Cluster(trial_options)
    cluster = _trial_clusters[arguments]
    cluster.reset()
    request.node.stash[CLUSTER] = cluster
    return cluster


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call(item: pytest.Item) -> Generator[None, None, None]:
    """Checks the verdict. If a fixture's teardown did that, pytest would count the test as passed, and add an error."""
    yield
    if CLUSTER in item.stash:
        verdict = item.stash[CLUSTER].verdict()
        if not verdict["ok"]:
            pytest.fail("\n".join(verdict["summary"]), pytrace=False)
