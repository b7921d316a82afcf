#!/usr/bin/env python3
"""Measures how soon `trial explore` names each bug of known-bugs.tsv, with and without `--guided`.

A search runs on one core until it has named all listed bugs of its release and profile, or has used its processor time.
That time includes finding the causes of all failures on the way. Needs Linux, and an optimized `trial`.
"""

import argparse
import csv
import json
import os
import re
import selectors
import statistics
import subprocess
import sys
import tempfile
from collections.abc import Iterable, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import asdict, dataclass, fields
from pathlib import Path

BUGS = Path(__file__).with_name("known-bugs.tsv")
SEARCHES = ("blind", "guided")
# The distance between the first seeds of two searches, so that they share no trial.
SEED_DISTANCE = 10_000_000


@dataclass(frozen=True)
class Bug:
    """A row of known-bugs.tsv. `position` counts the rows from 1."""

    position: int
    scenario: str
    issue: str
    cause: str
    release: str
    profile: str


@dataclass(frozen=True)
class Result:
    """The work of one search until it named one bug. For a miss, `seconds` is the limit and `events` is 0."""

    scenario: str
    search: str
    seed: int
    found: bool
    seconds: float
    events: int


class SearchEndedError(Exception):
    """A search ended by itself, which happens only after a crash or bad arguments."""


def read_bugs() -> list[Bug]:
    with BUGS.open(newline="") as file:
        return [Bug(position, **row) for position, row in enumerate(csv.DictReader(file, delimiter="\t"), 1)]


def processor_seconds(pid: int) -> float:
    """Returns the user and system time of a process that has not been waited for."""
    user, system = Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()[11:13]
    return (int(user) + int(system)) / os.sysconf("SC_CLK_TCK")


def causes_in(line: bytes) -> tuple[set[str], int]:
    """Returns the causes that a line of `trial explore --format json` names, and the events of the search so far."""
    failure = json.loads(line)
    causes = [cause for explained in failure.get("attributed", []) for cause in explained["causes"]]
    names = {f"{cause['rule']}={cause['value']}" if "rule" in cause else cause.get("known", "") for cause in causes}
    return names, failure.get("search_events", 0)


def measure(trial: str, bugs: Sequence[Bug], search: str, seed: int, limit: float) -> list[Result]:
    """Runs one search for bugs that share a release and a profile."""
    found: dict[str, tuple[float, int]] = {}
    with tempfile.TemporaryDirectory() as directory, selectors.DefaultSelector() as selector:
        command = [trial, "explore", "--era", bugs[0].release, "--profile", bugs[0].profile, "--seed", str(seed)]
        command += ["--for", "24h", "--jobs", "1", "--format", "json", "--found", directory]
        command += ["--guided"] if search == "guided" else []
        with subprocess.Popen(command, stdout=subprocess.PIPE) as process:
            assert process.stdout is not None
            selector.register(process.stdout, selectors.EVENT_READ)
            unread = b""
            try:
                while any(bug.cause not in found for bug in bugs):
                    has_output = selector.select(timeout=0.1)
                    seconds = processor_seconds(process.pid)
                    if seconds > limit:
                        break
                    output = os.read(process.stdout.fileno(), 1 << 16) if has_output else b""
                    if has_output and not output:
                        raise SearchEndedError(f"`{' '.join(command)}` ended early")
                    *lines, unread = (unread + output).split(b"\n")
                    for names, events in map(causes_in, lines):
                        found |= {name: (seconds, events) for name in names - found.keys()}
            finally:
                process.kill()
    return [Result(bug.scenario, search, seed, bug.cause in found, *found.get(bug.cause, (limit, 0))) for bug in bugs]


def write_results(path: Path, results: Iterable[Result]) -> None:
    with path.open("w", newline="") as file:
        writer = csv.DictWriter(file, [field.name for field in fields(Result)], delimiter="\t", lineterminator="\n")
        writer.writeheader()
        writer.writerows(asdict(result) for result in results)


def cell(results: Sequence[Result]) -> str:
    """Formats the times of one bug, shortest first. A dash is a miss."""
    ordered = sorted(results, key=lambda result: (not result.found, result.seconds))
    return " ".join(f"{result.seconds:.1f}" if result.found else "-" for result in ordered)


def print_summary(bugs: Sequence[Bug], results: Sequence[Result], searches: Sequence[str]) -> None:
    for bug in bugs:
        cells = [
            cell([it for it in results if (it.scenario, it.search) == (bug.scenario, search)]) for search in searches
        ]
        print(f"{bug.position:3} {bug.scenario:50}", *(f"{text:16}" for text in cells))
    for name, parities in [("even positions", {0}), ("odd positions", {1}), ("all", {0, 1})]:
        scenarios = {bug.scenario for bug in bugs if bug.position % 2 in parities}
        for search in searches if scenarios else []:
            own = [result for result in results if result.search == search and result.scenario in scenarios]
            mean = statistics.geometric_mean(result.seconds for result in own)
            hits = [result.scenario for result in own if result.found]
            counts = f"{len(set(hits))} of {len(scenarios)} bugs, {len(hits)} of {len(own)} searches"
            print(f"{name}, {search}: {counts}, geometric mean {mean:.2f} s")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--trial", default="target/release/trial", help="the program to measure")
    parser.add_argument("--seconds", type=float, default=30, help="the processor time of each search")
    parser.add_argument("--seeds", type=int, default=3, help="the number of searches for each bug")
    parser.add_argument("--first-seed", type=int, default=1, help="the first seed of the first search")
    parser.add_argument("--search", choices=SEARCHES, help="measure only this search")
    parser.add_argument("--positions", choices=["even", "odd"], help="measure only every second bug")
    parser.add_argument("--only", default="", help="a regular expression for the scenarios of the bugs to measure")
    parser.add_argument("--output", type=Path, help="a file for the results, as tab-separated values")
    arguments = parser.parse_args()

    bugs = [bug for bug in read_bugs() if re.search(arguments.only, bug.scenario)]
    bugs = [bug for bug in bugs if arguments.positions in (None, "odd" if bug.position % 2 else "even")]
    groups: dict[tuple[str, str], list[Bug]] = {}
    for bug in bugs:
        groups.setdefault((bug.release, bug.profile), []).append(bug)
    searches = [arguments.search] if arguments.search else list(SEARCHES)
    seeds = [arguments.first_seed + index * SEED_DISTANCE for index in range(arguments.seeds)]
    jobs = [(group, search, seed) for seed in seeds for group in groups.values() for search in searches]
    results: list[Result] = []
    errors: list[str] = []
    with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        running = [pool.submit(measure, arguments.trial, *job, arguments.seconds) for job in jobs]
        for done, job in enumerate(running, 1):
            try:
                results += job.result()
            except SearchEndedError as error:
                errors.append(str(error))
            if arguments.output:
                write_results(arguments.output, results)
            if sys.stderr.isatty():
                print(f"{done} of {len(jobs)} searches", end="\r", file=sys.stderr)
    if errors:
        raise SystemExit("\n".join([f"{len(errors)} of {len(jobs)} searches have no result:", *errors]))
    print_summary(bugs, results, searches)


if __name__ == "__main__":
    main()
