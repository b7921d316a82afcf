"""A real Kafka cluster on loopback: one KRaft controller and some brokers."""

import os
import socket
import subprocess
import sys
from pathlib import Path

from codec import Codec
from session import Connection, Stuck, until

HOST = "127.0.0.1"
CONTROLLER = 100
CLUSTER_ID = "cmVwcm9kdWNlLWEtZmxhdw"
JAVA = ["java", "-Xmx384m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"]
LOGGING = {
    "rootLogger.level": "INFO",
    "rootLogger.appenderRef.out.ref": "out",
    "appender.out.type": "Console",
    "appender.out.name": "out",
    "appender.out.layout.type": "PatternLayout",
    "appender.out.layout.pattern": "%d %p %m (%c)%n",
}


def jars_of(release: str) -> Path:
    """Returns the folder with the jars of a release, which Maven downloads once."""
    folder = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "trial-flaws" / release
    if not (folder / "lib").exists():
        needed = [("org.apache.kafka", "kafka_2.13", release)]
        needed += [("org.apache.logging.log4j", name, "2.25.4") for name in ("log4j-slf4j-impl", "log4j-core")]
        coordinates = "<groupId>{}</groupId><artifactId>{}</artifactId><version>{}</version>"
        dependencies = "".join(f"<dependency>{coordinates.format(*one)}</dependency>" for one in needed)
        project = f"<modelVersion>4.0.0</modelVersion>{coordinates.format('trial', 'flaws', 1)}"
        folder.mkdir(parents=True, exist_ok=True)
        (folder / "pom.xml").write_text(f"<project>{project}<dependencies>{dependencies}</dependencies></project>")
        command = ["mvn", "-q", "-B", "dependency:copy-dependencies", "-DoutputDirectory=partial"]
        subprocess.run(command, cwd=folder, stdout=sys.stderr, check=True)
        (folder / "partial").rename(folder / "lib")
    return folder / "lib"


def free_ports(count: int) -> list[int]:
    listeners = [socket.create_server((HOST, 0)) for _ in range(count)]
    ports = [listener.getsockname()[1] for listener in listeners]
    for listener in listeners:
        listener.close()
    return ports


class Brokers:
    """The brokers have the ids from 0 on."""

    def __init__(self, release: str, folder: Path, count: int) -> None:
        self.folder, self.jars, self.ids = folder, jars_of(release), range(count)
        self.codec = Codec(self.jars / f"kafka-clients-{release}.jar")
        self.processes: dict[int, subprocess.Popen[bytes]] = {}
        quorum, *ports = free_ports(2 * count + 1)
        self.ports, inside = ports[:count], ports[count:]
        common: dict[str, object] = {
            "controller.listener.names": "QUORUM",
            "listener.security.protocol.map": "CLIENTS:PLAINTEXT,INSIDE:PLAINTEXT,QUORUM:PLAINTEXT",
        }
        self.write("logging", LOGGING)
        own = {"process.roles": "controller", "listeners": f"QUORUM://{HOST}:{quorum}"}
        self.configure(CONTROLLER, quorum, common | own)
        for broker in self.ids:
            clients = f"CLIENTS://{HOST}:{self.ports[broker]}"
            own = {
                "process.roles": "broker",
                "listeners": f"{clients},INSIDE://{HOST}:{inside[broker]}",
                "inter.broker.listener.name": "INSIDE",
            }
            self.configure(broker, quorum, common | own)

    def configure(self, node: int, quorum: int, settings: dict[str, object]) -> None:
        voters = f"{CONTROLLER}@{HOST}:{quorum}"
        own = {"node.id": node, "log.dirs": self.folder / f"data-{node}", "controller.quorum.voters": voters}
        self.write(str(node), settings | own)

    def write(self, name: str, properties: dict[str, object] | dict[str, str]) -> None:
        (self.folder / f"{name}.properties").write_text("".join(f"{k}={v}\n" for k, v in properties.items()))

    def java(self, node: int, *arguments: str) -> subprocess.Popen[bytes]:
        command = [*JAVA, "-Dlog4j2.configurationFile=logging.properties", "-cp", f"{self.jars}/*", *arguments]
        with (self.folder / f"{node}.log").open("ab") as log:
            return subprocess.Popen([*command, f"{node}.properties"], cwd=self.folder, stdout=log, stderr=log)

    def start_all(self) -> None:
        nodes = [CONTROLLER, *self.ids]
        formats = [self.java(node, "kafka.tools.StorageTool", "format", "-t", CLUSTER_ID, "-c") for node in nodes]
        if any([one.wait() for one in formats]):
            raise Stuck("the storage cannot be formatted")
        self.start(*nodes)

    def start(self, *nodes: int) -> None:
        """Starts nodes, and waits until the brokers among them serve clients."""
        self.processes |= {node: self.java(node, "kafka.Kafka") for node in nodes}
        until("the brokers to start", lambda: all(self.serves(node) for node in nodes if node != CONTROLLER))

    def connect(self, broker: int) -> Connection:
        return Connection(self.codec, (HOST, self.ports[broker]), "footprint", None)

    def serves(self, broker: int) -> bool:
        try:
            connection = self.connect(broker)
        except OSError:
            return False
        with connection.socket:
            return any(one["NodeId"] == broker for one in connection.call("Metadata", 12, {})["Brokers"])

    def kill_all(self) -> None:
        for process in self.processes.values():
            process.kill()
            process.wait()
