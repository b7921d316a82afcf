"""Records real Kafka's answers to seeded sequences of requests, and compares another cluster's answers with them."""

import argparse
import collections
import gzip
import json
import os
import re
import subprocess
import sys
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any

from codec import Codec, Struct
from family_admin import Configs, Operators, Topics
from family_consumer_groups import ConsumerGroups, MixedGroups
from family_groups import Groups, Offsets
from family_records import Fetch, Idempotence, Produce
from family_security import Security
from family_transactions import Transactions, Transactions2
from script import Script
from session import PENDING, Cluster, Session, Stuck

FAMILIES = [Topics, Configs, Operators, Produce, Idempotence, Fetch, Offsets, Groups, Transactions, Transactions2]
# The families of Kafka 4.3 and later, and the first seed that selects them.
NEWER_FAMILIES, FIRST_NEWER_SEED = [ConsumerGroups, MixedGroups], 1000
# From this seed on, the cluster must require SASL and have an authorizer.
FIRST_SECURITY_SEED = 2000
ABSENT = "absent"


@dataclass
class Difference:
    step: int
    api: str
    path: list[str]
    recorded: Any
    got: Any

    def is_message(self) -> bool:
        return self.path[-1].endswith("ErrorMessage")

    def is_decisive(self) -> bool:
        """Whether an error code differs, or whether there is a response at all."""
        whole = self.path == ["answer"] or (self.path[0] == "released" and len(self.path) == 2)
        return whole or self.path[-1].endswith("ErrorCode")

    def kind(self) -> str:
        """The same text for all differences that probably have the same cause."""
        path = ".".join(part for part in self.path if re.fullmatch(r"[A-Z][a-z]\w*|released|[a-z]+(\.[a-z]+)+", part))
        return f"{self.api} {path}: {outline(self.recorded)} -> {outline(self.got)}"


def outline(value: Any) -> str:
    if value and isinstance(value, dict | list):
        return "{...}"
    return re.sub(r"(?<![-\d])[1-9]\d*", "N", json.dumps(value))[:70]


def wording(message: str | None) -> str:
    return re.sub(r"\d+", "N", json.dumps(message))[:70]


def compare(recorded: Any, got: Any, path: list[str]) -> Iterator[tuple[list[str], Any, Any]]:
    if isinstance(recorded, list) and isinstance(got, list) and len(recorded) == len(got):
        recorded, got = dict(enumerate(recorded)), dict(enumerate(got))
    if isinstance(recorded, dict) and isinstance(got, dict):
        for key in recorded | got:
            yield from compare(recorded.get(key, ABSENT), got.get(key, ABSENT), [*path, str(key)])
    elif recorded != got:
        yield path, recorded, got


def replay(cluster: Cluster, sequence: Struct, messages: bool = False) -> list[Difference]:
    """Sends a sequence again, up to its first decisive difference."""
    session = Session(cluster)
    found: list[Difference] = []
    try:
        for index, step in enumerate(sequence["steps"]):
            try:
                outcome = session.execute(step, step["outcome"])
            except (Stuck, OSError, ValueError) as problem:
                outcome = {"answer": f"stuck: {problem}"}
            recorded, got = {"released": {}, **step["outcome"]}, {"released": {}, **outcome}
            new = [Difference(index, step["api"], *each) for each in compare(recorded, got, [])]
            if decisive := [difference for difference in new if difference.is_decisive()]:
                return found + decisive
            found += [d for d in new if not d.is_message() or (messages and wording(d.recorded) != wording(d.got))]
        return found
    finally:
        session.close()


def family_of(seed: int, cluster: Cluster) -> type[Script]:
    if seed >= FIRST_SECURITY_SEED:
        return Security
    if seed >= FIRST_NEWER_SEED:
        return NEWER_FAMILIES[seed % len(NEWER_FAMILIES)]
    family = FAMILIES[seed % len(FAMILIES)]
    return Transactions if family is Transactions2 and cluster.versions["EndTxn"][1] < 5 else family


def run_all[Result](cluster: Cluster, seeds: list[int], jobs: int, run: Callable[[int], Result]) -> list[Result]:
    """Runs the sequences, and returns their results in the order of `seeds`.

    Before 4.0, deleting any topic deletes every group that has neither members nor offsets. With ZooKeeper, no sequence
    therefore deletes a topic while another one uses a group.
    """
    results: dict[int, Result] = {}

    def run_some(is_chosen: Callable[[type[Script]], bool], jobs: int) -> None:
        chosen = [seed for seed in seeds if seed not in results and is_chosen(family_of(seed, cluster))]
        with ThreadPoolExecutor(jobs) as pool:
            results.update(zip(chosen, pool.map(run, chosen), strict=True))

    if cluster.has_zookeeper:
        run_some(lambda family: not issubclass(family, Offsets), jobs)
        run_some(lambda family: family is Offsets, 1)
        cluster.postpones_deletions = True
    run_some(lambda family: True, jobs)
    return [results[seed] for seed in seeds]


def is_selected(seed: int, cluster: Cluster, options: argparse.Namespace) -> bool:
    in_range = options.seeds is None or seed in options.seeds
    return in_range and (not options.family or family_of(seed, cluster).__name__ in options.family)


def record_one(cluster: Cluster, seed: int, repeats: int) -> Struct | None:
    session = Session(cluster)
    script = family_of(seed, cluster)(session, seed)
    sequence = {"seed": seed, "family": type(script).__name__, "steps": script.steps}
    try:
        try:
            script.run()
        finally:
            session.close()
        noise = next((found[0].kind() for _ in range(repeats) if (found := replay(cluster, sequence))), None)
    except (Stuck, OSError) as problem:
        noise = str(problem)
    if noise:
        print(f"seed {seed} is left out: {noise}", flush=True)
    return None if noise else sequence


def record(options: argparse.Namespace) -> int:
    cluster = Cluster(Codec(find_jar(options.release)), options.bootstrap, options.seeds[0] >= FIRST_SECURITY_SEED)
    seeds = [seed for seed in options.seeds if is_selected(seed, cluster, options)]
    recorded = run_all(cluster, seeds, options.jobs, lambda seed: record_one(cluster, seed, options.repeats))
    sequences = [sequence for sequence in recorded if sequence]
    with open_text(options.output, "w") as file:
        for line in [{"release": options.release, "versions": cluster.versions}, *sequences]:
            print(json.dumps(line, separators=(",", ":")), file=file)
    cluster.close()
    print(f"{len(sequences)} of {len(seeds)} sequences recorded")
    return 0 if sequences else 1


def check(options: argparse.Namespace) -> int:
    with open_text(options.file, "r") as file:
        header, *sequences = map(json.loads, file)
    has_sasl = sequences[0]["seed"] >= FIRST_SECURITY_SEED
    cluster = Cluster(Codec(find_jar(header["release"])), options.bootstrap, has_sasl)
    sequences = [sequence for sequence in sequences if is_selected(sequence["seed"], cluster, options)]
    sequences = [sequence for sequence in sequences if sequence["seed"] not in options.skip]
    by_seed = {sequence["seed"]: sequence for sequence in sequences}
    results = run_all(cluster, list(by_seed), options.jobs, lambda s: replay(cluster, by_seed[s], options.messages))
    cluster.close()
    print("not offered:", " ".join(api for api in header["versions"] if api not in cluster.versions) or "none")
    for api, versions in cluster.versions.items():
        if versions != header["versions"].get(api):
            print(f"versions of {api}: {header['versions'].get(api, ABSENT)} -> {versions}")
    seeds: dict[str, dict[int, None]] = collections.defaultdict(dict)
    families: dict[str, list[bool]] = collections.defaultdict(list)
    for sequence, found in zip(sequences, results, strict=True):
        families[sequence["family"]].append(not found)
        for difference in found:
            seeds[difference.kind()][sequence["seed"]] = None
        if options.verbose:
            tell(sequence, found)
    if options.json:
        pairs = zip(sequences, results, strict=True)
        options.json.write_text(json.dumps({s["seed"]: [asdict(d) for d in found] for s, found in pairs}))
    for kind, where in sorted(seeds.items()):
        print(f"{len(where):4} {kind} (seeds {', '.join(map(str, list(where)[:3]))})")
    print(", ".join(f"{family} {sum(equal)}/{len(equal)}" for family, equal in sorted(families.items())))
    print(f"{sum(any(d.is_decisive() for d in found) for found in results)} sequences stopped at an error code")
    if options.skip:
        print("skipped seeds:", *options.skip)
    equal = results.count([])
    print(f"{equal} of {len(sequences)} sequences equal")
    return 0 if sequences and equal == len(sequences) else 1


def tell(sequence: Struct, found: list[Difference]) -> None:
    """Prints the steps of a sequence up to its last difference."""
    for index, step in enumerate(sequence["steps"][: found[-1].step + 1] if found else []):
        pending = " (pending)" if step["outcome"]["answer"] == PENDING else ""
        print(f"{sequence['seed']}.{index} {step['api']} v{step['version']} to {step['to']}{pending}")
        print(f"    {json.dumps(step['request'])}")
        for difference in found:
            if difference.step == index:
                print(f"  ! {'/'.join(difference.path)}: {difference.recorded!r} -> {difference.got!r}")


def find_jar(release: str) -> Path:
    if "KAFKA_CLIENTS_JAR" in os.environ:
        return Path(os.environ["KAFKA_CLIENTS_JAR"])
    folder = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "differ"
    jar = folder / f"kafka-clients-{release}.jar"
    if not jar.exists():
        artifact = f"-Dartifact=org.apache.kafka:kafka-clients:{release}"
        command = ["mvn", "-q", "-B", "dependency:copy", artifact, f"-DoutputDirectory={folder}"]
        subprocess.run(command, stdout=sys.stderr, check=True)
    return jar


def open_text(path: Path, mode: str) -> Any:
    return gzip.open(path, mode + "t") if path.suffix == ".gz" else path.open(mode)


def seed_range(text: str) -> range:
    first, dots, end = text.partition("..")
    return range(int(first), int(end) if dots else int(first) + 1)


def main() -> int:
    parser = argparse.ArgumentParser(prog="differ", description=__doc__)
    commands = parser.add_subparsers(required=True)
    recorder = commands.add_parser("record", help="store a cluster's answers")
    checker = commands.add_parser("check", help="compare a cluster's answers with stored ones")
    families = [family.__name__ for family in [*FAMILIES, *NEWER_FAMILIES, Security]]
    for command, run in ((recorder, record), (checker, check)):
        command.set_defaults(run=run)
        command.add_argument("bootstrap", help="HOST:PORT,... on loopback")
        command.add_argument("--seeds", type=seed_range, required=run is record, help="one seed, or A..B without B")
        command.add_argument("--family", choices=families, action="append", help="only this one; can be repeated")
        command.add_argument("--jobs", type=int, default=12, help="how many sequences run at the same time")
    recorder.add_argument("-o", "--output", type=Path, required=True)
    recorder.add_argument("--release", default="4.4.0", help="the cluster's release, which selects the jar")
    recorder.add_argument("--repeats", type=int, default=1, help="how many replays must agree with a recording")
    checker.add_argument("file", type=Path)
    checker.add_argument("--skip", type=int, action="append", default=[], metavar="SEED", help="leave out a sequence")
    checker.add_argument("--messages", action="store_true", help="also compare the beginnings of error messages")
    checker.add_argument("--verbose", action="store_true", help="print the requests of unequal sequences")
    checker.add_argument("--json", type=Path, help="write all differences to this file")
    options = parser.parse_args()
    try:
        return int(options.run(options))
    except (Stuck, OSError, subprocess.CalledProcessError) as problem:
        print(f"differ: {problem}", file=sys.stderr)
        return 2


if __name__ == "__main__":
    sys.exit(main())
