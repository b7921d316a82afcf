"""Runs CPython's and Go's own tests of time, threads, signals and loopback sockets, in real and in virtual time.

usage: compare.py TRIAL PYTHON [SUITE...]

It fails if a test passes only in real time, unless docs/internals/supervisor.md names that test. PYTHON must have the
package `test`. Root runs the tests as the user `nobody`, because one of them tries to set the clock.
"""

import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

HERE = Path(__file__).resolve().parent
MANUAL = HERE.parent.parent / "docs/internals/supervisor.md"
NOBODY = 65534
SECONDS_PER_RUN = 900

CPYTHON_MODULES = [
    "test_time",
    "test_sched",
    "test_thread",
    "test_threading",
    "test_threadsignals",
    "test_queue",
    "test_signal",
    "test_eintr",
    "test_fork1",
    "test_wait3",
    "test_wait4",
    "test_fcntl",
    "test_select",
    "test_selectors",
    "test_poll",
    "test_epoll",
    "test_socket",
    "test_socketserver",
    "test_asyncio.test_server",
    "test_asyncio.test_sendfile",
    "test_asyncio.test_sock_lowlevel",
    "test_asyncio.test_streams",
    "test_asyncio.test_subprocess",
    "test_asyncio.test_unix_events",
]

# For each package, the files whose tests run, or None for all. The other tests of `net` use outside names.
GO_PACKAGES: dict[str, list[str] | None] = {
    "time": None,
    "context": None,
    "sync": None,
    "os/signal": None,
    "net": ["conn_test.go", "net_test.go", "pipe_test.go", "timeout_test.go", "writev_test.go"],
}


@dataclass
class Suite:
    name: str
    # Returns the command that writes its results to a file.
    command: Callable[[Path], list[str]]
    # Returns the tests that have passed according to that file's text.
    passed: Callable[[str], set[str]]


def cpython_suite(module: str, python: str, work: Path) -> Suite:
    runner = str(shutil.copy(HERE / "cpython.py", work))
    return Suite(module, lambda file: [python, "-B", runner, module, str(file)], lambda text: set(text.splitlines()))


def go_suite(package: str, work: Path) -> Suite:
    binary = work / (package.replace("/", "-") + ".test")
    subprocess.run(["go", "test", "-c", "-o", binary, package], check=True, cwd=work)
    source = subprocess.check_output(["go", "list", "-f", "{{.Dir}}", package], text=True, cwd=work).strip()
    pattern = "^Test"
    if files := GO_PACKAGES[package]:
        text = "".join(Path(source, file).read_text() for file in files)
        pattern = "^(" + "|".join(re.findall(r"^func (Test\w+)\(", text, re.MULTILINE)) + ")$"
    # The tests read files of their package.
    script = 'cd "$1" && exec "$2" -test.short -test.v -test.run "$3" >"$4" 2>&1'
    return Suite(
        package,
        lambda file: ["sh", "-c", script, "sh", source, str(binary), pattern, str(file)],
        lambda text: {f"{package}.{name}" for name in re.findall(r"^--- PASS: (\w+)", text, re.MULTILINE)},
    )


def run(suite: Suite, prefix: list[str], directory: Path) -> set[str]:
    """Runs a suite in a new directory, and returns the tests that have passed."""
    directory.mkdir()
    user = NOBODY if os.geteuid() == 0 else None
    if user:
        os.chown(directory, user, user)
    results = directory / "results"
    with (directory / "output").open("w") as output:
        process = subprocess.Popen(
            prefix + suite.command(results),
            cwd=directory,
            env={"PATH": "/usr/bin:/bin", "HOME": str(directory), "LANG": "C.UTF-8"},
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=subprocess.STDOUT,
            user=user,
            group=user,
            extra_groups=[] if user else None,
            start_new_session=True,
        )
        try:
            process.wait(SECONDS_PER_RUN)
        except subprocess.TimeoutExpired:
            os.killpg(process.pid, signal.SIGKILL)
            process.wait()
    return suite.passed(results.read_text() if results.exists() else "")


def main() -> int:
    if len(sys.argv) < 3:
        print(__doc__, file=sys.stderr)
        return 2
    work = Path(tempfile.mkdtemp(prefix="runtime-tests-"))
    work.chmod(0o755)
    trial = shutil.copy(sys.argv[1], work / "trial")
    # A failing command would run twice, so its exit code is dropped.
    virtual = [str(trial), "test", "--clock", "virtual", "--isolated", "--seed", "0", "--chaos", "none", "--"]
    virtual += ["sh", "-c", '"$@" >log 2>&1; true', "sh"]
    manual = MANUAL.read_text()
    total = 0
    differing: list[str] = []
    problems: list[str] = []
    for name in sys.argv[3:] or [*CPYTHON_MODULES, *GO_PACKAGES]:
        suite = go_suite(name, work) if name in GO_PACKAGES else cpython_suite(name, sys.argv[2], work)
        stem = name.replace("/", "-")
        in_real_time = run(suite, [], work / f"{stem}-real")
        began = time.monotonic()
        missing = sorted(in_real_time - run(suite, virtual, work / f"{stem}-virtual"))
        seconds = time.monotonic() - began
        print(f"{name}: {len(in_real_time) - len(missing)} of {len(in_real_time)} in {seconds:.0f} s", flush=True)
        total += len(in_real_time)
        differing += missing
        if not in_real_time:
            problems.append(f"{name} is not judged, because none of its tests passes in real time")
    print(f"{total - len(differing)} of the {total} tests that pass in real time pass in virtual time")
    for test in differing:
        if f"`{test.rpartition('.')[2]}`" in manual:
            print(f"{test} differs, as the manual says")
        else:
            problems.append(f"{test} passes only in real time")
    if problems:
        print(*problems, f"the output of the tests is in {work}", sep="\n")
        return 1
    shutil.rmtree(work)
    return 0


if __name__ == "__main__":
    sys.exit(main())
