#!/usr/bin/env python3
"""Switches safety checks off, one at a time, and measures how many the guided search exposes. See README.md."""

import argparse
import contextlib
import csv
import hashlib
import json
import os
import re
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import asdict, dataclass, fields
from pathlib import Path
from threading import Thread

ROOT = Path(__file__).resolve().parents[2]
RELEASE = "4.4"
RULE = "missing-check"

# The profiles that fit each area. The first is for a check that decides in no short search.
PROFILES = {
    "log": ["log", "durability", "transactions"],
    "replica": ["elections", "durability", "transactions", "log"],
    "raft": ["quorum"],
    "controller": ["quorum", "elections", "log"],
    "group": ["groups", "transactions"],
    "share": ["share"],
    "transaction": ["transactions", "groups", "share"],
    "client": ["clients", "transactions", "groups"],
}
SURVEY_TRIALS = 120
OTHER_SEEDS = range(1, 7)


@dataclass(frozen=True)
class Result:
    """`decides_in` is the number of trials of the profile's survey in which the check decided."""

    check: str
    profile: str
    decides_in: int
    exposed_by: str
    seconds: float


def processor_seconds(pid: int) -> float:
    """Returns the processor time that a process has used. Other work on the machine does not count."""
    times = Path(f"/proc/{pid}/stat").read_text().split()[13:15]
    return sum(map(int, times)) / os.sysconf("SC_CLK_TCK")


def search_command(program: Path, profile: str, found: str) -> list[str]:
    command = [str(program), "explore", "--guided", "--era", RELEASE, "--profile", profile, "--jobs", "1"]
    return [*command, "--format", "json", "--found", found]


class Search:
    """A guided search without `check`, on one core. It is stopped after `seconds` of processor time."""

    def __init__(self, program: Path, profile: str, check: str, seconds: int) -> None:
        self.found = tempfile.TemporaryDirectory()
        self.errors = tempfile.TemporaryFile("w+")
        command = [*search_command(program, profile, self.found.name), "--for", "1h", "--rule", f"{RULE}={check}"]
        environment = os.environ | {"RUST_BACKTRACE": "0"}
        self.process = subprocess.Popen(command, env=environment, stdout=subprocess.PIPE, stderr=self.errors, text=True)
        self.seconds = 0.0
        self.watcher = Thread(target=self.watch, args=(seconds,))
        self.watcher.start()

    def watch(self, limit: int) -> None:
        while self.process.poll() is None:
            with contextlib.suppress(OSError):
                self.seconds = processor_seconds(self.process.pid)
            if self.seconds >= limit:
                self.process.kill()
            time.sleep(0.05)

    def lines(self) -> Iterator[str]:
        assert self.process.stdout
        return iter(self.process.stdout)

    def close(self) -> str:
        """Stops the search, and returns its standard error."""
        self.process.kill()
        self.watcher.join()
        with self.found, self.errors:
            self.errors.seek(0)
            return self.errors.read()


def survey(program: Path, profile: str) -> dict[str, int]:
    """Returns for every safety check in how many trials of a short search it decides."""
    with tempfile.TemporaryDirectory() as found:
        command = [*search_command(program, profile, found), "--trials", str(SURVEY_TRIALS), "--property", "bounds"]
        summary = json.loads(subprocess.run(command, capture_output=True, text=True).stdout.splitlines()[-1])
    decided = {entry["check"]: entry["trials"] for entry in summary["safety_checks"]}
    return decided | dict.fromkeys(summary["never_decided"], 0)


def violated(program: Path, arguments: list[str]) -> set[str]:
    """Returns the properties that the runs of a scenario violate."""
    command = [str(program), "run", *arguments, "--format", "json"]
    printed = subprocess.run(command, capture_output=True, text=True)
    runs = [run for run in map(json.loads, printed.stdout.splitlines()) if "verdict" in run]
    # With other timing, a step of the plan may be impossible.
    if not runs and "the run was aborted" not in printed.stderr:
        raise SystemExit(f"error: `{' '.join(command)}` has run nothing: {printed.stderr}")
    return {name for run in runs for name in run["verdict"]["violates"]}


def with_all_checks(found: Path) -> str:
    """Writes a copy of a plan that switches no check off, and returns its path."""
    plan = json.loads(found.read_text())
    del plan["rules"][RULE]
    sound = found.with_suffix(".sound.json")
    sound.write_text(json.dumps(plan))
    return str(sound)


def new_failure(program: Path, line: str) -> str:
    """Returns the properties of a reported failure that has no known cause, and disappears when the check is on."""
    failure = json.loads(line)
    if "line" not in failure:
        return ""
    properties = [name for part in failure["attributed"] if not part["causes"] for name in part["fails_by"]]
    if not properties:
        return ""
    plan = with_all_checks(Path(failure["line"].removeprefix("trial replay ")))
    # A missing check also changes the timing, which alone can lead to a failure that the plan has anyway.
    also_with_check = violated(program, [plan])
    for seed in OTHER_SEEDS:
        also_with_check |= violated(program, [plan, "--seed", str(seed)])
    return ", ".join(name for name in properties if name not in also_with_check)


def expose(program: Path, profile: str, check: str, seconds: int) -> tuple[str, float]:
    """Searches until a panic, a new failure, or the end of the time. Returns what was found, and after what time."""
    running = Search(program, profile, check, seconds)
    for line in running.lines():
        took = running.seconds
        if exposed_by := new_failure(program, line):
            running.close()
            return exposed_by, took
    panic = re.search(r"panicked at (\S+?):\d+:\d+", running.close())
    return f"panic in {panic[1]}" if panic else "", running.seconds


def drawn(checks: list[str], seed: int, count: int) -> list[str]:
    """Returns a random sample that changes little when checks are added."""
    return sorted(sorted(checks, key=lambda check: hashlib.sha256(f"{seed} {check}".encode()).digest())[:count])


def measure(program: Path, arguments: argparse.Namespace) -> None:
    """Prints a row for each selected check."""
    profiles = sorted({profile for own in PROFILES.values() for profile in own})
    table = csv.DictWriter(sys.stdout, [it.name for it in fields(Result)], delimiter="\t", lineterminator="\n")
    with ThreadPoolExecutor(arguments.jobs) as pool:
        surveys = dict(zip(profiles, pool.map(lambda profile: survey(program, profile), profiles), strict=True))
        known = list(surveys[profiles[0]])
        for name in set(arguments.checks) - set(known):
            raise SystemExit(f"error: there is no safety check `{name}`; sim/lab/safety-checks.md lists them")
        checks = arguments.checks or drawn(known, arguments.seed, arguments.count)

        def result_of(check: str) -> Result:
            profile = max(PROFILES[check.split("/")[0]], key=lambda profile: surveys[profile][check])
            exposed_by, took = expose(program, profile, check, arguments.seconds)
            return Result(check, profile, surveys[profile][check], exposed_by, round(took, 1))

        table.writeheader()
        exposed = 0
        for result in pool.map(result_of, checks):
            table.writerow(asdict(result))
            sys.stdout.flush()
            exposed += bool(result.exposed_by)
    print(f"{exposed} of {len(checks)} missing checks were exposed", file=sys.stderr)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("checks", nargs="*", help="the names of the checks; by default they are drawn at random")
    parser.add_argument("--program", type=Path, default=ROOT / "target/release/trial", help="an optimized `trial`")
    parser.add_argument("--seed", type=int, default=1, help="the seed with which the checks are drawn")
    parser.add_argument("--count", type=int, default=60, help="the number of checks that are drawn")
    parser.add_argument("--seconds", type=int, default=20, help="the processor time of each search")
    parser.add_argument("--jobs", type=int, default=1, help="the number of searches at a time")
    arguments = parser.parse_args()
    if not arguments.program.exists():
        parser.error(f"{arguments.program} does not exist; run `cargo build --release --bin trial`")
    measure(arguments.program.resolve(), arguments)


if __name__ == "__main__":
    main()
