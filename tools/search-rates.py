#!/usr/bin/env python3
"""Measures the trials per second of `trial explore`, with and without `--guided`, and prints a Markdown table.

Each search runs on one core, and its processor time is measured. The share of that time spent on finding causes comes
from a second search of as many trials, in which no trial counts as failing. Needs an optimized `trial`.
"""

import argparse
import json
import resource
import subprocess
import tempfile
from collections.abc import Sequence
from pathlib import Path

# No release violates this property, so a search for it alone finds no causes.
NEVER_VIOLATED = "bounds"

LARGE_CLUSTER = {
    "format": 4,
    "title": "Six brokers and 200 partitions",
    "cluster": {"brokers": 6, "topics": {"t": {"partitions": 200, "replication-factor": 3}}},
    "steps": [{"run_for": "1s"}],
    "verdicts": {"3.9": "holds"},
}


def processor_seconds() -> float:
    """Returns the user and system time of all child processes that have ended."""
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def search(command: Sequence[str]) -> tuple[int, float]:
    """Runs a search, and returns its number of trials and its processor time."""
    before = processor_seconds()
    process = subprocess.run(command, stdout=subprocess.PIPE, check=False)
    if process.returncode not in (0, 1):
        raise SystemExit(f"`{' '.join(command)}` failed with exit code {process.returncode}")
    return json.loads(process.stdout.splitlines()[-1])["trials"], processor_seconds() - before


def cells(command: Sequence[str], seconds: int) -> list[str]:
    """Returns the trials per second of a search, and the share of its time that finding causes takes."""
    trials, whole = search([*command, "--for", f"{seconds}s"])
    _, without_causes = search([*command, "--trials", str(trials), "--property", NEVER_VIOLATED])
    return [f"{trials / whole:.1f}", f"{max(0, 1 - without_causes / whole) * 100:.0f} %"]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--trial", default="target/release/trial", help="the program to measure")
    parser.add_argument("--seconds", type=int, default=30, help="the length of each search")
    arguments = parser.parse_args()

    print("| search | blind: trials a second | finding causes | guided: trials a second | finding causes |")
    print("|---|---:|---:|---:|---:|")
    with tempfile.TemporaryDirectory() as directory:
        cluster = Path(directory, "cluster.json")
        cluster.write_text(json.dumps(LARGE_CLUSTER))
        for release, profile, is_large in [
            ("3.9", "elections", False),
            ("1.1.1", "elections", False),
            ("3.9", "everything", False),
            ("4.4", "everything", False),
            ("3.9", "everything", True),
        ]:
            command = [arguments.trial, "explore", "--era", release, "--profile", profile, "--jobs", "1"]
            command += ["--format", "json", "--found", str(Path(directory, "found"))]
            command += ["--cluster", str(cluster)] if is_large else []
            name = f"`{profile}` in {release}" + (", 6 brokers and 200 partitions" if is_large else "")
            row = [name, *cells(command, arguments.seconds), *cells([*command, "--guided"], arguments.seconds)]
            print("|", " | ".join(row), "|", flush=True)


if __name__ == "__main__":
    main()
