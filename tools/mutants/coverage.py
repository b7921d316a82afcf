#!/usr/bin/env python3
"""Measures which lines of the core guided searches execute in five minutes of processor time. See README.md."""

import argparse
import os
import re
import shutil
import signal
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from mutants import ROOT, processor_seconds

# A build with counters has its own folder, so that it does not replace the ordinary one.
TARGET = ROOT / "target/instrumented"

# The folders of each area.
AREAS = {
    "replication": ["src/broker/replica", "src/broker/follower"],
    "log": ["src/log"],
    "quorum": ["src/raft", "src/quorum"],
    "group": ["src/group", "src/coordinator"],
    "transaction": ["src/transaction"],
    "share": ["src/share", "src/broker/share_manager"],
}

# Tests, invariants, text for stories, and code that only real clients and `trial disk` use.
OTHER_FILES = re.compile(
    r"tests|invariants|timer_notes|describe|admin|security|inspect|client_records|compression|conversion|message_set"
)

# The release, the profile and the processor seconds of each search. Older releases have code of their own.
SEARCHES = [
    *[("4.4", profile, 20) for profile in ("everything", "groups", "transactions", "log", "quorum", "share")],
    *[("4.4", profile, 8) for profile in ("elections", "durability", "clients", "load")],
    *[("4.0", profile, 8) for profile in ("groups", "quorum")],
    *[("3.9", profile, 10) for profile in ("everything", "groups", "transactions", "log", "quorum")],
    ("3.3", "quorum", 6),
    *[("2.8", profile, 7) for profile in ("everything", "groups", "transactions", "log")],
    *[("1.1", profile, 7) for profile in ("everything", "groups", "transactions", "log")],
    *[("0.10.2", profile, 10) for profile in ("everything", "log")],
]

# The number of executions of each line, by file.
type Counts = dict[str, dict[int, int]]


def llvm_tool(name: str) -> Path:
    libraries = subprocess.run(["rustc", "--print", "target-libdir"], capture_output=True, text=True, check=True)
    tool = Path(libraries.stdout.strip()).parent / "bin" / name
    if not tool.exists():
        raise SystemExit(f"error: {name} is missing; run `rustup component add llvm-tools`")
    return tool


def interrupt_after(process: subprocess.Popen[bytes], seconds: int) -> int:
    """Stops a search once it has used this much processor time, and returns its exit code."""
    while process.poll() is None and processor_seconds(process.pid) < seconds:
        time.sleep(0.05)
    # A killed process would not write its counters.
    process.send_signal(signal.SIGINT)
    return process.wait()


def run_searches(program: Path, work: Path, jobs: int) -> None:
    def explore(search: tuple[str, str, int]) -> None:
        release, profile, seconds = search
        command = [str(program), "explore", "--guided", "--era", release, "--profile", profile, "--jobs", "1"]
        command += ["--for", "1h", "--found", str(work / "found")]
        with (work / f"{release}-{profile}.txt").open("w") as output:
            counters = {"LLVM_PROFILE_FILE": str(work / "%m.profraw")}
            process = subprocess.Popen(command, env=os.environ | counters, stdout=output, stderr=subprocess.STDOUT)
            code = interrupt_after(process, seconds)
        # Exit code 1 only means that the search has found a failure.
        if code not in (0, 1, 128 + signal.SIGINT):
            raise SystemExit(f"error: a search has exited with {code}; see {output.name}")

    with ThreadPoolExecutor(jobs) as pool:
        list(pool.map(explore, SEARCHES))


def read_counts(program: Path, work: Path) -> Counts:
    merged = work / "counts.profdata"
    subprocess.run([llvm_tool("llvm-profdata"), "merge", "--output", merged, *work.glob("*.profraw")], check=True)
    export = [str(llvm_tool("llvm-cov")), "export", "--format=lcov", f"--instr-profile={merged}", str(program)]
    counts: Counts = {}
    lines: dict[int, int] = {}
    for row in subprocess.run(export, capture_output=True, text=True, check=True).stdout.splitlines():
        if row.startswith("SF:"):
            lines = counts.setdefault(os.path.relpath(row.removeprefix("SF:"), ROOT), {})
        elif row.startswith("DA:"):
            number, count = row.removeprefix("DA:").split(",")[:2]
            lines[int(number)] = int(count)
    return counts


def share_of(counts: Counts, files: list[str]) -> str:
    lines = [count for file in files for count in counts[file].values()]
    executed = sum(count > 0 for count in lines)
    return f"{executed:6} of {len(lines):6} {100 * executed / len(lines):5.1f} %"


def report(counts: Counts, work: Path) -> None:
    """Prints the share of each area, and saves the lines that were never executed."""
    files = {
        area: sorted(file for file in counts if file.startswith(tuple(f"{folder}/" for folder in folders)))
        for area, folders in AREAS.items()
    }
    files["all"] = [file for own in files.values() for file in own]
    print(f"{'':12}{'files of simulated clients':32}all files")
    for area, own in files.items():
        simulated = [file for file in own if not OTHER_FILES.search(file)]
        print(f"{area:12}{share_of(counts, simulated):32}{share_of(counts, own)}")
    with (work / "never-executed.txt").open("w") as output:
        for file in (file for file in files["all"] if not OTHER_FILES.search(file)):
            text = (ROOT / file).read_text().splitlines()
            for number in (number for number, count in counts[file].items() if count == 0):
                print(f"{file}:{number}: {text[number - 1]}", file=output)
    print(f"{output.name} lists the other lines")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--jobs", type=int, default=1, help="the number of searches at a time")
    arguments = parser.parse_args()
    work = TARGET / "coverage"
    program = TARGET / "release/trial"
    if not program.exists() or b"__llvm_covmap" not in program.read_bytes():
        parser.error(f"{program} is missing or has no counters; build it with the wrapper `instrument` (README.md)")
    shutil.rmtree(work, ignore_errors=True)
    work.mkdir()
    run_searches(program, work, arguments.jobs)
    report(read_counts(program, work), work)


if __name__ == "__main__":
    main()
