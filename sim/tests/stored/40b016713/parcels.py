"""Takes a parcel over HTTP and keeps it in a file, which a GET request returns.

The bug: the file is synced while the latest parcel is still in Python's buffer.
With FIXED=1, the buffer is flushed first.
"""

import os
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

FIXED = os.environ.get("FIXED") == "1"
PARCELS = Path(os.environ["TRIAL_INSTANCE_DIR"], "parcels")


class Handler(BaseHTTPRequestHandler):
    def do_PUT(self) -> None:
        with PARCELS.open("a") as file:
            print(self.path.removeprefix("/parcels/"), file=file, flush=FIXED)
            os.fsync(file)
        self.send_response(204)
        self.end_headers()

    def do_GET(self) -> None:
        self.send_response(200)
        self.end_headers()
        self.wfile.write(PARCELS.read_bytes())


PARCELS.touch()
HTTPServer(("127.0.0.1", 18083), Handler).serve_forever()
