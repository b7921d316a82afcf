"""The programs of the tests in systems.rs. They use no Kafka client, and no package.

usage: system.py db|api|post ID

`db` appends each line that it gets to a file, unless that has it. `api` gives the path of each request to `db`, and
then to a stub. The variable MODE names its mistake.
"""

import os
import socket
import sys
import threading
import time
from contextlib import suppress

MODE = os.environ["MODE"]
DB, STUB, API = 21001, 21002, 21003
FAILURES: list[str] = []


def call(port: int, request: str) -> str:
    """Returns the reply, which is empty after a failure."""
    with suppress(OSError), socket.socket() as connection:
        connection.settimeout(2)
        connection.connect((os.environ.get(f"HOST_OF_{port}", "127.0.0.1"), port))
        connection.sendall(request.encode())
        return connection.recv(4096).decode()
    return ""


def store(line: str) -> str:
    with open(os.environ["TRIAL_DIR"] + "/rows", "a+") as rows:
        rows.seek(0)
        if line not in rows.read():
            print(line, file=rows)
    return "stored"


def handle(request: str) -> str:
    order = request.split()[1]
    if MODE == "never-reconnects" and (FAILURES or not call(DB, "INSERT " + order)):
        FAILURES.append(order)
        return "HTTP/1.1 500 Internal Server Error\r\n\r\n"
    while not call(DB, "INSERT " + order) and MODE != "swallows":
        if MODE == "retries-late":
            threading.Timer(90, call, [DB, "INSERT " + order]).start()
            break
        time.sleep(0.5)
    key = "" if MODE == "no-key" else f"Idempotency-Key: {order}\r\n"
    while " 200 " not in call(STUB, f"POST /charges{order} HTTP/1.1\r\n{key}\r\n") and MODE != "ignores-503":
        time.sleep(0.5)
    return "HTTP/1.1 201 Created\r\n\r\n"


if sys.argv[1] == "post":
    sys.exit(" 201 " not in call(API, f"PUT /{sys.argv[2]} HTTP/1.1\r\n\r\n"))
port, answer = (DB, store) if sys.argv[1] == "db" else (API, handle)
listener = socket.create_server(("127.0.0.1", port))
while True:
    with suppress(OSError), listener.accept()[0] as connection:
        if request := connection.recv(4096).decode():
            connection.sendall(answer(request).encode())
