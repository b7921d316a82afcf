"""The pytest plugin: a fresh cluster for each test, whose verdict can fail the test."""

import os
from collections.abc import Generator

import pytest
from _pytest.runner import runtestprotocol

from ._cluster import Cluster, Options, serve_arguments
from ._server import TrialError

type Clusters = dict[tuple[str, ...], Cluster]
CLUSTER = pytest.StashKey[Cluster]()
# Whether the test function has returned. A test that failed or was skipped keeps that result.
RETURNED = pytest.StashKey[bool]()
# Whether this plugin holds back the test's reports until the verdict is known.
HELD_BACK = pytest.StashKey[bool]()


@pytest.fixture(scope="session")
def trial_options() -> Options:
    """The options of the `trial` fixture. Override this fixture to change them."""
    return Options()


@pytest.fixture(scope="session")
def _trial_clusters() -> Clusters:
    """The running clusters, by their arguments."""
    if os.environ.get("TRIAL_CONTROL") and int(os.environ.get("PYTEST_XDIST_WORKER_COUNT", "1")) > 1:
        raise TrialError("parallel tests cannot share a joined cluster: run pytest with `-n 0`")
    return {}


@pytest.fixture
def trial(request: pytest.FixtureRequest, trial_options: Options, _trial_clusters: Clusters) -> Cluster:
    """A fresh Kafka cluster. The test fails unless the cluster's verdict is ok."""
    arguments = serve_arguments(trial_options)
    if arguments not in _trial_clusters:
        _trial_clusters[arguments] = Cluster(trial_options)
        # The last test's verdict is taken after the teardown of session fixtures, so the cluster must outlive them.
        request.config.add_cleanup(_trial_clusters[arguments].close)
    cluster = _trial_clusters[arguments]
    cluster.reset()
    request.node.stash[CLUSTER] = cluster
    return cluster


def pytest_runtest_protocol(item: pytest.Item, nextitem: pytest.Item | None) -> bool | None:
    """Runs a test, and reports it only after its teardown. Otherwise pytest would already have counted it as passed."""
    if "trial" not in getattr(item, "fixturenames", ()) or _has_other_runner(item.config):
        return None
    item.stash[HELD_BACK] = True
    item.ihook.pytest_runtest_logstart(nodeid=item.nodeid, location=item.location)
    for report in runtestprotocol(item, log=False, nextitem=nextitem):
        item.ihook.pytest_runtest_logreport(report=_with_verdict(item, report) if report.when == "call" else report)
    item.ihook.pytest_runtest_logfinish(nodeid=item.nodeid, location=item.location)
    return True


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(
    item: pytest.Item, call: pytest.CallInfo[None]
) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    """Notes whether the test function has returned."""
    report = yield
    if call.when != "teardown":
        item.stash[RETURNED] = call.when == "call" and call.excinfo is None
    return report


@pytest.hookimpl(wrapper=True)
def pytest_runtest_teardown(item: pytest.Item) -> Generator[None]:
    """Checks the verdict of a test whose reports were not held back. Pytest shows a failure here as an error."""
    yield
    if HELD_BACK not in item.stash:
        _check_verdict(item)


def _has_other_runner(config: pytest.Config) -> bool:
    """Returns whether a plugin such as pytest-rerunfailures runs tests itself. Only one plugin can run a test."""
    return any(
        not (hook.wrapper or hook.hookwrapper) and hook.function.__module__ not in (__name__, "_pytest.runner")
        for hook in config.hook.pytest_runtest_protocol.get_hookimpls()
    )


def _with_verdict(item: pytest.Item, report: pytest.TestReport) -> pytest.TestReport:
    """Returns the report of the test function, or a report of the failed verdict in its place."""
    check = pytest.CallInfo.from_call(lambda: _check_verdict(item), "call", reraise=KeyboardInterrupt)
    if check.excinfo is None:
        return report
    # The hook applies markers such as `xfail`.
    failed: pytest.TestReport = item.ihook.pytest_runtest_makereport(item=item, call=check)
    failed.start, failed.stop, failed.duration = report.start, report.stop, report.duration
    return failed


def _check_verdict(item: pytest.Item) -> None:
    if CLUSTER in item.stash and item.stash.get(RETURNED, False):
        verdict = item.stash[CLUSTER].verdict()
        if not verdict["ok"]:
            pytest.fail("\n".join(verdict["summary"]), pytrace=False)
