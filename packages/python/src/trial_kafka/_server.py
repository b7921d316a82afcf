"""Finds the Trial binary, and runs `trial serve`."""

import os
import subprocess
import sys
import threading
from collections.abc import Sequence
from contextlib import suppress
from importlib import metadata
from typing import IO

STOP_TIMEOUT_SECONDS = 10


class TrialError(Exception):
    """Trial could not be started or reached, or has refused a request."""


def find_binary() -> str:
    """Returns $TRIAL, or else the wheel's binary, which is not on PATH unless its environment is activated."""
    if override := os.environ.get("TRIAL"):
        return override
    with suppress(metadata.PackageNotFoundError):
        for file in metadata.files("trial-kafka") or []:
            if file.name == "trial-kafka":
                return str(file.locate())
    raise TrialError("the Trial binary is missing: install the wheel for this platform, or set TRIAL to its path")


class Server:
    """A running `trial serve`."""

    def __init__(self, arguments: Sequence[str]) -> None:
        binary = find_binary()
        # `trial test` has this default, and reports must work under both commands.
        if not any(argument.startswith("--record-id") for argument in arguments):
            arguments = ["--record-id=key", *arguments]
        try:
            # The server ends with `cat`, whose input closes when this process ends, even by SIGKILL.
            self._process = subprocess.Popen(
                [binary, "serve", *arguments, "--", "cat"],
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=subprocess.STDOUT,
                encoding="utf-8",
                errors="replace",
            )
        except OSError as error:
            raise TrialError(f"cannot run {binary}: {error.strerror}; set TRIAL to the Trial binary's path") from None
        self._stopping = threading.Event()
        output = self._process.stdout
        assert output is not None
        try:
            self.bootstrap_servers = _read_address(output, "bootstrap.servers=")
            self.control_url = _read_address(output, "control=")
        except BaseException:
            output.close()
            self.stop()
            raise
        threading.Thread(target=self._forward, args=(output,), name="trial-output", daemon=True).start()

    def stop(self) -> None:
        """Ends the server, and gives it time to finish the file of `--record`."""
        self._stopping.set()
        assert self._process.stdin is not None
        self._process.stdin.close()
        try:
            self._process.wait(STOP_TIMEOUT_SECONDS)
        except subprocess.TimeoutExpired:
            self._process.kill()
            self._process.wait()

    def _forward(self, output: IO[str]) -> None:
        """Shows the server's messages, except for its final verdict, which the test has already checked."""
        with output:
            for line in output:
                if not self._stopping.is_set():
                    sys.stderr.write(line)


def _read_address(output: IO[str], prefix: str) -> str:
    """Returns the address after `prefix`. The lines before it are warnings, or say why the server did not start."""
    messages = ""
    for line in output:
        if line.startswith(prefix):
            sys.stderr.write(messages)
            return line.removeprefix(prefix).strip()
        messages += line
    raise TrialError(f"trial serve did not start:\n{messages}")
