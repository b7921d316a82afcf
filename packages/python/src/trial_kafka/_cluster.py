"""A cluster, and the client of its control API."""

import json
import os
import shlex
import warnings
from collections.abc import Mapping, Sequence
from contextlib import closing
from dataclasses import dataclass
from http import HTTPStatus
from http.client import HTTPConnection, HTTPException
from typing import Any, Self
from urllib.parse import urlsplit

from ._server import Server, TrialError


@dataclass(frozen=True, kw_only=True)
class Options:
    """The options of a new cluster."""

    release: str | None = None
    """The Kafka release, such as "3.9". The default is the newest."""
    scenario: str | os.PathLike[str] | None = None
    """A scenario file with the cluster and its topics."""
    arguments: Sequence[str] = ()
    """Further arguments of `trial serve`."""


def serve_arguments(options: Options) -> tuple[str, ...]:
    """Returns the options as arguments of `trial serve`."""
    if isinstance(options.arguments, str):
        raise TypeError("`arguments` must be a list of strings, and not one string")
    scenario = [os.fspath(options.scenario)] if options.scenario else []
    release = [f"--era={options.release}"] if options.release else []
    return (*scenario, *release, *options.arguments)


class Cluster:
    """Starts a cluster, or joins that of `trial test` or `trial serve -- COMMAND`."""

    bootstrap_servers: str
    """The value for the client setting `bootstrap.servers`."""
    control_url: str
    """The address of the control API."""

    def __init__(self, options: Options | None = None) -> None:
        arguments = serve_arguments(options or Options())
        self._token = os.environ.get("TRIAL_TOKEN")
        self._server: Server | None = None
        if control_url := os.environ.get("TRIAL_CONTROL"):
            _check_join(arguments)
            self.bootstrap_servers = os.environ["BOOTSTRAP_SERVERS"]
            self.control_url = control_url
        else:
            self._server = Server(arguments)
            self.bootstrap_servers = self._server.bootstrap_servers
            self.control_url = self._server.control_url

    def steps(self, *steps: Mapping[str, object]) -> None:
        """Executes scenario steps, and returns when they are done."""
        for warning in self._call("/steps", [dict(step) for step in steps])["warnings"]:
            warnings.warn(warning, stacklevel=2)

    def report(
        self,
        *,
        acknowledged: Sequence[str] | None = None,
        processed: Sequence[str] | None = None,
        group: str | None = None,
        topic: str | None = None,
    ) -> None:
        """Reports the ids of the records that the application saw acknowledged, or has processed."""
        fields = {"acknowledged": acknowledged, "processed": processed, "group": group, "topic": topic}
        self._call("/report", {name: value for name, value in fields.items() if value is not None})

    def state(self) -> dict[str, Any]:
        """Returns the brokers, partitions and groups."""
        return self._call("/state")

    def verdict(self) -> dict[str, Any]:
        """Returns the verdict so far, whether it is ok or not."""
        return self._call("/verdict")

    def check(self) -> None:
        """Raises `AssertionError` with the verdict's text, unless the verdict is ok."""
        verdict = self.verdict()
        if not verdict["ok"]:
            raise AssertionError("\n".join(verdict["summary"]))

    def reset(self) -> None:
        """Replaces the cluster with a fresh one at the same addresses."""
        self._call("/reset", {})

    def close(self) -> None:
        """Stops the cluster, unless it was joined."""
        if self._server is not None:
            self._server.stop()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()

    def _call(self, path: str, body: object = None) -> dict[str, Any]:
        headers = {"Content-Type": "application/json"}
        if self._token:
            headers["Authorization"] = f"Bearer {self._token}"
        try:
            # Unlike urllib, http.client ignores proxy variables. Steps have their own time limits.
            with closing(HTTPConnection(urlsplit(self.control_url).netloc, timeout=None)) as connection:
                if body is None:
                    connection.request("GET", path, headers=headers)
                else:
                    connection.request("POST", path, json.dumps(body), headers)
                response = connection.getresponse()
                result: dict[str, Any] = json.load(response)
        except (OSError, HTTPException, json.JSONDecodeError) as error:
            raise TrialError(f"no valid response from {self.control_url}{path}: {error}") from error
        if response.status != HTTPStatus.OK:
            raise TrialError(result["error"])
        return result


def _check_join(arguments: Sequence[str]) -> None:
    if not os.environ.get("BOOTSTRAP_SERVERS"):
        raise TrialError("TRIAL_CONTROL is set, but BOOTSTRAP_SERVERS is not")
    # A warning would be lost, because `trial test` hides the output of a command that passes.
    if arguments and os.environ.get("TRIAL_IGNORE_OPTIONS") != "1":
        raise TrialError(
            f"the options `{shlex.join(arguments)}` have no effect on a joined cluster: "
            "pass them to `trial test` or `trial serve`, and set TRIAL_IGNORE_OPTIONS=1"
        )
