"""Runs one module of CPython's tests, and appends the name of each test that passes to a file.

usage: cpython.py MODULE FILE

A test is skipped as soon as it uses a name or an address other than loopback, or an unusual kind of socket.
"""

import importlib
import ipaddress
import socket
import sys
import unittest
from pathlib import Path
from typing import Any

FAMILIES = (-1, socket.AF_INET, socket.AF_INET6, socket.AF_UNIX)

# Its client binds all addresses in a second thread. If that is skipped, the test waits for ever.
LEFT_OUT = "testSourceAddress"


class Outside(unittest.SkipTest, OSError):
    """It is also an OSError, because modules catch that while they probe the system."""


def is_loopback(host: object) -> bool:
    if isinstance(host, bytes):
        host = host.decode(errors="replace")
    try:
        return host == "localhost" or ipaddress.ip_address(str(host)).is_loopback
    except ValueError:
        return False


def refuse_outside(event: str, arguments: tuple[Any, ...]) -> None:
    if event == "socket.__new__" and arguments[1] not in FAMILIES:
        raise Outside(f"the address family {arguments[1]}")
    if event in ("socket.getaddrinfo", "socket.gethostbyname", "socket.gethostbyaddr"):
        host = arguments[0]
    elif event == "socket.getnameinfo" and arguments[0]:
        host = arguments[0][0]
    elif event in ("socket.bind", "socket.connect", "socket.sendto", "socket.sendmsg"):
        address = arguments[1]
        if not isinstance(address, tuple) or not address:
            return
        host = address[0]
    else:
        return
    if not is_loopback(host):
        raise Outside(f"the host {host!r}")


class Result(unittest.TestResult):
    def addSuccess(self, test: unittest.TestCase) -> None:
        super().addSuccess(test)
        with Path(sys.argv[2]).open("a") as file:
            file.write(test.id().removeprefix("test.") + "\n")


class Loader(unittest.TestLoader):
    def getTestCaseNames(self, testCaseClass: type[unittest.TestCase]) -> list[str]:
        return [name for name in super().getTestCaseNames(testCaseClass) if name != LEFT_OUT]


def main() -> None:
    support: Any = importlib.import_module("test.support")
    # Without resources, the tests use neither the network nor much time or memory. One module calls loopback a network.
    support.use_resources = ["network"] if sys.argv[1] == "test_socketserver" else []
    support.verbose = 0
    sys.addaudithook(refuse_outside)
    suite = Loader().loadTestsFromName(f"test.{sys.argv[1]}")
    result = Result()
    suite.run(result)
    for test, reason in [*result.skipped, *result.failures, *result.errors]:
        print(f"{test.id()}: {reason}")


if __name__ == "__main__":
    main()
