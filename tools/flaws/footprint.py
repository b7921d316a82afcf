"""Measures the heap, the open files and the memory maps that a real broker needs for each empty replica.

Run it with: PYTHONPATH=tools/differ python3 tools/flaws/footprint.py
"""

import subprocess
import tempfile
import time
from pathlib import Path

from brokers import Brokers
from session import Stuck, until

RELEASE = "4.4.0"
PARTITIONS = 2000


def create(brokers: Brokers, topic: str, partitions: int) -> None:
    """Creates a topic, and waits until the broker has all its logs."""
    request = {"Topics": [{"Name": topic, "NumPartitions": partitions, "ReplicationFactor": 1}], "TimeoutMs": 60_000}
    connection = brokers.connect(0)
    with connection.socket:
        result = connection.call("CreateTopics", 7, request)["Topics"][0]
    if result["ErrorCode"]:
        raise Stuck(f"the topic was refused: {result}")
    logs = brokers.folder / "data-0"
    until("the logs", lambda: len(list(logs.glob(f"{topic}-*/partition.metadata"))) == partitions)
    # The broker becomes the leader of the last partition after it has created the log.
    time.sleep(2)


def usage(process: int) -> dict[str, int]:
    """Returns what a process uses. The histogram of the heap counts the objects that survive a full collection."""
    histogram = subprocess.run(["jcmd", str(process), "GC.class_histogram"], capture_output=True, text=True, check=True)
    return {
        "bytes of heap": int(histogram.stdout.split()[-1]),
        "open files": len(list(Path(f"/proc/{process}/fd").iterdir())),
        "memory maps": len(Path(f"/proc/{process}/maps").read_text().splitlines()),
    }


def main() -> None:
    with tempfile.TemporaryDirectory(prefix="kafka-") as folder:
        brokers = Brokers(RELEASE, Path(folder), 1)
        try:
            brokers.start_all()
            process = brokers.processes[0].pid
            create(brokers, "first", 10)
            before = usage(process)
            create(brokers, "many", PARTITIONS)
            for name, after in usage(process).items():
                print(f"{(after - before[name]) / PARTITIONS:.2f} {name} for each replica")
        finally:
            brokers.kill_all()


if __name__ == "__main__":
    main()
