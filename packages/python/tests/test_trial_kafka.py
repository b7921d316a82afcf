"""Tests the installed library with the binary in $TRIAL."""

import socket
import subprocess
import sys
import time
from urllib.parse import urlsplit

import pytest
from trial_kafka import Cluster, Options, TrialError

pytest_plugins = ["pytester"]


def test_options_describe_the_cluster(tmp_path):
    scenario = tmp_path / "cluster.json"
    scenario.write_text('{"cluster": {"brokers": 3, "topics": {"orders": {}}}, "steps": []}')
    with Cluster(Options(release="3.9.1", scenario=scenario, arguments=["--fail-on=pending"])) as cluster:
        state = cluster.state()
        assert "pending" in cluster.verdict()["application"]["fail_on"]
    assert [broker["release"] for broker in state["brokers"]] == ["3.9.1"] * 3
    assert "orders" in state["topics"]
    assert not is_listening(cluster.control_url)


def test_the_verdict_fails_only_its_own_test(pytester):
    pytester.makepyfile("""
        def test_loses(trial):
            trial.report(acknowledged=["order-1"])

        def test_next(trial):
            trial.check()
    """)
    result = pytester.runpytest()
    result.assert_outcomes(failed=1, passed=1)
    result.stdout.fnmatch_lines(['*"order-1": reported as acknowledged*'])


@pytest.mark.parametrize("scope", ["function", "session"])
def test_a_loss_that_a_teardown_reports_fails_the_test(pytester, scope):
    pytester.makepyfile(f"""
        import pytest

        @pytest.fixture(scope="{scope}")
        def clusters():
            clusters = []
            yield clusters
            clusters[0].report(acknowledged=["order-1"])

        def test_loses(clusters, trial):
            clusters.append(trial)
    """)
    result = pytester.runpytest()
    result.assert_outcomes(failed=1)
    result.stdout.fnmatch_lines(['*"order-1": reported as acknowledged*'])


def test_only_the_verdict_after_the_teardown_counts(pytester):
    pytester.makepyfile("""
        import pytest

        @pytest.fixture
        def forgetful(trial):
            yield trial
            trial.reset()

        def test_expects_a_loss(forgetful):
            forgetful.report(acknowledged=["order-1"])
            assert not forgetful.verdict()["ok"]
    """)
    pytester.runpytest().assert_outcomes(passed=1)


def test_the_verdict_respects_other_outcomes(pytester):
    pytester.makepyfile("""
        import pytest

        @pytest.fixture(autouse=True)
        def losing(trial):
            yield
            trial.report(acknowledged=["order-1"])

        @pytest.mark.xfail(strict=True)
        def test_known_loss():
            pass

        def test_skips():
            pytest.skip()

        def test_fails():
            raise ValueError("its own failure")
    """)
    result = pytester.runpytest()
    result.assert_outcomes(xfailed=1, skipped=1, failed=1)
    result.stdout.fnmatch_lines(["E*its own failure"])


def test_the_verdict_is_an_error_if_another_plugin_may_run_the_test(pytester):
    pytester.makeconftest("def pytest_runtest_protocol(): return None")
    pytester.makepyfile("""
        import pytest

        @pytest.fixture
        def losing(trial):
            yield
            trial.report(acknowledged=["order-1"])

        def test_loses(losing):
            pass
    """)
    result = pytester.runpytest()
    result.assert_outcomes(passed=1, errors=1)
    result.stdout.fnmatch_lines(['*"order-1": reported as acknowledged*'])


def test_errors_name_their_cause(trial, monkeypatch, tmp_path):
    with pytest.raises(TrialError, match="did you mean `kill`"):
        trial.steps({"kil": "broker-0"})
    with pytest.raises(TrialError, match="no Kafka release called `99`"):
        Cluster(Options(release="99"))
    monkeypatch.setenv("TRIAL", str(tmp_path / "missing"))
    with pytest.raises(TrialError, match=r"cannot run .*missing"):
        Cluster()


def test_joins_with_a_token_and_refuses_options(monkeypatch):
    monkeypatch.setenv("TRIAL_TOKEN", "secret")
    with Cluster() as outer:
        monkeypatch.setenv("TRIAL_CONTROL", outer.control_url)
        monkeypatch.setenv("BOOTSTRAP_SERVERS", outer.bootstrap_servers)
        with pytest.raises(TrialError, match="no effect"):
            Cluster(Options(release="3.9"))
        monkeypatch.setenv("TRIAL_IGNORE_OPTIONS", "1")
        with Cluster(Options(release="3.9")) as joined:
            joined.steps({"create_topic": {"topic": "orders"}})
        assert "orders" in outer.state()["topics"]


def test_ignores_proxies(trial, monkeypatch):
    with socket.socket() as proxy:
        proxy.bind(("127.0.0.1", 0))
        monkeypatch.setenv("http_proxy", f"http://127.0.0.1:{proxy.getsockname()[1]}")
        trial.check()


def test_the_server_ends_when_its_owner_is_killed():
    program = "import trial_kafka; cluster = trial_kafka.Cluster(); print(cluster.control_url, flush=True); input()"
    with subprocess.Popen([sys.executable, "-c", program], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as owner:
        control_url = owner.stdout.readline().decode().strip()
        assert is_listening(control_url)
        owner.kill()
    deadline = time.monotonic() + 30
    while is_listening(control_url):
        assert time.monotonic() < deadline
        time.sleep(0.02)


def is_listening(url):
    with socket.socket() as client:
        return client.connect_ex(("127.0.0.1", urlsplit(url).port)) == 0
