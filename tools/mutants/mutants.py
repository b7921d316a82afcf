#!/usr/bin/env python3
"""Plants random mutations in a copy of Trial, and measures how many the guided search exposes. See README.md."""

import argparse
import contextlib
import csv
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

from sites import AREAS, Site, overlap, rewritten, shuffled, sites_of

ROOT = Path(__file__).resolve().parents[2]
LIST = "mutants.json"
PROGRAM = "target/release/trial"

# The profiles that fit each area, and the releases to search. The earlier ones are preferred.
PROFILES = {
    "replication": ["everything", "log", "load"],
    "log": ["log", "durability", "transactions", "share"],
    "quorum": ["quorum", "everything"],
    "group": ["groups", "transactions", "share"],
    "transaction": ["transactions"],
    "share": ["share"],
}
RELEASES = ["4.4", "3.9"]
SURVEY_SECONDS = 4
# The first search that reaches a mutation this often is chosen, or else the one that reaches it most often.
OFTEN = 16
REACHED = re.compile(r"^mutation (\d+) reached (\d+)$", re.MULTILINE)


@dataclass(frozen=True)
class Mutant:
    number: int
    area: str
    place: str
    kind: str
    code: str


@dataclass(frozen=True)
class Result:
    """`reached` is the number of times that the mutated code differed, rounded down to a power of two."""

    release: str
    profile: str
    reached: int
    exposed_by: str
    seconds: float


def write_if_changed(path: Path, content: bytes) -> None:
    """Leaves an equal file alone, so that Cargo does not compile it again."""
    if not path.exists() or path.read_bytes() != content:
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(content)


def plant(directory: Path, sets: list[tuple[int, int]]) -> None:
    """Copies the repository, and plants each set of mutations in equal numbers in all areas."""
    chosen: dict[int, Site] = {}
    mutants = []
    for place, area in enumerate(AREAS):
        sites = sites_of(ROOT, area)
        for seed, count in sets:
            free = (site for site in shuffled(sites, seed) if not any(overlap(site, it) for it in chosen.values()))
            for index, site in zip(range(place, count, len(AREAS)), free, strict=False):
                number = seed * 1000 + index
                chosen[number] = site
                mutants.append(Mutant(number, area, f"{site.file}:{site.line}", site.kind, site.code))
    listed = ["git", "ls-files", "--cached", "--others", "--exclude-standard"]
    for file in subprocess.run(listed, cwd=ROOT, capture_output=True, text=True, check=True).stdout.splitlines():
        if (ROOT / file).is_file():
            own = {number: site for number, site in chosen.items() if site.file == file}
            module = b"mod mutant;\n" if file == "src/lib.rs" else b""
            write_if_changed(directory / file, rewritten((ROOT / file).read_bytes(), own) + module)
    # An earlier copy may have source files that have since been moved.
    for copy in [*directory.glob("src/**/*.rs"), *directory.glob("sim/**/src/**/*.rs")]:
        if copy != directory / "src/mutant.rs" and not (ROOT / copy.relative_to(directory)).exists():
            copy.unlink()
    write_if_changed(directory / "src/mutant.rs", Path(__file__).with_name("switch.rs").read_bytes())
    mutants.sort(key=lambda mutant: mutant.number)
    (directory / LIST).write_text(json.dumps([asdict(mutant) for mutant in mutants], indent=1))


def processor_seconds(pid: int) -> float:
    """Returns the processor time that a process has used. Other work on the machine does not count."""
    times = Path(f"/proc/{pid}/stat").read_text().split()[13:15]
    return sum(map(int, times)) / os.sysconf("SC_CLK_TCK")


class Search:
    """A guided search on one core, which is stopped after `seconds` of processor time."""

    def __init__(self, program: Path, where: tuple[str, str], mutation: int, seconds: int, *options: str) -> None:
        self.found, self.errors = tempfile.TemporaryDirectory(), tempfile.TemporaryFile("w+")
        command = [str(program), "explore", "--guided", "--era", where[0], "--profile", where[1], "--jobs", "1"]
        command += ["--for", "1h", "--format", "json", "--found", self.found.name, *options]
        environment = os.environ | {"TRIAL_MUTANT": str(mutation), "RUST_BACKTRACE": "0"}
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


def survey(program: Path, search: tuple[str, str]) -> dict[int, int]:
    """Returns how often a short search reaches each mutation, with all of them off."""
    running = Search(program, search, 0, SURVEY_SECONDS, "--property", "bounds")
    list(running.lines())
    return {int(number): int(times) for number, times in REACHED.findall(running.close())}


def searches_of(area: str) -> list[tuple[str, str]]:
    pairs = [(release, profile) for release in RELEASES for profile in PROFILES[area]]
    return [pair for pair in pairs if pair != ("3.9", "share")]


def fitting_search(mutant: Mutant, reached: dict[tuple[str, str], dict[int, int]]) -> tuple[str, str]:
    times = {search: reached[search].get(mutant.number, 0) for search in searches_of(mutant.area)}
    return next(search for search, own in times.items() if own >= min(OFTEN, max(times.values())))


def new_failure(program: Path, line: str) -> str:
    """Returns the properties of a reported failure that has no known cause and needs the mutation."""
    failure = json.loads(line)
    if "line" not in failure:
        return ""
    properties = [name for part in failure["attributed"] if not part["causes"] for name in part["fails_by"]]
    if not properties:
        return ""
    replay = [str(program), "replay", failure["line"].removeprefix("trial replay ")]
    story = subprocess.run(replay, capture_output=True, text=True).stdout
    return ", ".join(name for name in properties if f"\n{name} was violated" not in story)


def expose(program: Path, mutant: Mutant, search: tuple[str, str], seconds: int) -> Result:
    """Searches with one mutation on, until a panic, a new failure, or the end of the time."""
    running = Search(program, search, mutant.number, seconds)
    exposed_by, took = "", float(seconds)
    for line in running.lines():
        took = running.seconds
        if exposed_by := new_failure(program, line):
            break
    messages = running.close()
    if not exposed_by:
        panic = re.search(r"panicked at (\S+?):\d+:\d+", messages)
        exposed_by, took = f"panic in {panic[1]}" if panic else "", running.seconds
    reached = max((int(times) for _, times in REACHED.findall(messages)), default=0)
    return Result(*search, reached, exposed_by, round(took, 1))


def measure(directory: Path, selected: list[int], seconds: int, jobs: int) -> None:
    """Prints a row for each selected mutation. A number below 1000 selects a whole set."""
    program = directory / PROGRAM
    # A build for coverage.py would otherwise leave a file of counters in the working directory.
    os.environ["LLVM_PROFILE_FILE"] = os.devnull
    mutants = [Mutant(**mutant) for mutant in json.loads((directory / LIST).read_text())]
    mutants = [it for it in mutants if not selected or it.number in selected or it.number // 1000 in selected]
    searches = sorted({search for mutant in mutants for search in searches_of(mutant.area)})
    columns = [field.name for field in (*fields(Mutant), *fields(Result))]
    table = csv.DictWriter(sys.stdout, columns, delimiter="\t", lineterminator="\n")
    table.writeheader()
    exposed = 0
    with ThreadPoolExecutor(jobs) as pool:
        reached = dict(zip(searches, pool.map(lambda search: survey(program, search), searches), strict=True))
        results = pool.map(lambda it: expose(program, it, fitting_search(it, reached), seconds), mutants)
        for mutant, result in zip(mutants, results, strict=True):
            table.writerow(asdict(mutant) | asdict(result))
            sys.stdout.flush()
            exposed += bool(result.exposed_by)
    print(f"{exposed} of {len(mutants)} mutations were exposed", file=sys.stderr)


def mutation_set(text: str) -> tuple[int, int]:
    match = re.fullmatch(r"([1-9]):([1-9]\d{0,2})", text)
    if not match:
        raise argparse.ArgumentTypeError(f"`{text}` is not SEED:COUNT, with a seed of 1 to 9 and a count below 1000")
    return int(match[1]), int(match[2])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    commands = parser.add_subparsers(dest="command", required=True)
    planting = commands.add_parser("plant", help="copy the repository to DIRECTORY, and plant mutations there")
    planting.add_argument("directory", type=Path)
    planting.add_argument("sets", type=mutation_set, nargs="+", metavar="SEED:COUNT")
    measuring = commands.add_parser("measure", help="search for each mutation with the release build in DIRECTORY")
    measuring.add_argument("directory", type=Path)
    measuring.add_argument("selected", type=int, nargs="*", help="seeds of sets, or numbers of mutations")
    measuring.add_argument("--seconds", type=int, default=20, help="the processor time of each search")
    measuring.add_argument("--jobs", type=int, default=1, help="the number of searches at a time")
    arguments = parser.parse_args()
    directory = arguments.directory.resolve()
    if directory.is_relative_to(ROOT):
        parser.error(f"{directory} is inside the repository; name a directory outside it")
    if arguments.command == "plant":
        plant(directory, arguments.sets)
    elif not (directory / PROGRAM).exists():
        parser.error(f"{directory / PROGRAM} does not exist; run `cargo build --release` in {directory}")
    else:
        measure(directory, arguments.selected, arguments.seconds, arguments.jobs)


if __name__ == "__main__":
    main()
