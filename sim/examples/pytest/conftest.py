"""The `trial` fixture: a fresh Kafka cluster for each test. Copy this file into your project."""

import json
import os
import subprocess
import urllib.error
import urllib.request
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

import pytest

OPTIONS = ["--record-id", "key", "--set", "group.initial.rebalance.delay.ms=0"]


@dataclass(frozen=True)
class Trial:
    """The addresses of a running `trial serve`, and a client of its control API."""

    bootstrap_servers: str
    control: str

    def steps(self, *steps: dict[str, Any]) -> None:
        """Executes scenario steps, and returns when they are done."""
        self._call("/steps", steps)

    def report(self, **record_ids: list[str]) -> None:
        """Reports the ids of the records that the application saw `acknowledged`, or has `processed`."""
        self._call("/report", record_ids)

    def verdict(self) -> Any:
        """Returns the verdict on the run so far."""
        return self._call("/verdict")

    def reset(self) -> None:
        """Replaces the cluster with an empty one at the same addresses."""
        self._call("/reset", {})

    def _call(self, path: str, body: object = None) -> Any:
        data = None if body is None else json.dumps(body).encode()
        request = urllib.request.Request(self.control + path, data, {"content-type": "application/json"})
        try:
            with urllib.request.urlopen(request, timeout=60) as response:
                return json.load(response)
        except urllib.error.HTTPError as error:
            raise RuntimeError(f"{path}: {error.code} {error.read().decode()}") from None


@pytest.fixture(scope="session")
def trial_server() -> Iterator[Trial]:
    """Starts one `trial serve` for all tests, and stops it after the last one."""
    command = [os.environ.get("TRIAL", "trial"), "serve", *OPTIONS]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as server:
        try:
            assert server.stdout is not None
            bootstrap_servers = server.stdout.readline().strip().removeprefix("bootstrap.servers=")
            control = server.stdout.readline().strip().removeprefix("control=")
            assert control, "trial serve exited before it printed its addresses"
            yield Trial(bootstrap_servers, control)
        finally:
            server.kill()


@pytest.fixture
def trial(trial_server: Trial) -> Trial:
    """Resets the cluster, so that no test sees the topics or faults of another."""
    trial_server.reset()
    return trial_server
