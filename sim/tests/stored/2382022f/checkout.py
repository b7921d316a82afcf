"""Takes an order over HTTP, charges it at a payment gateway, and appends it to a file.

The bug: a charge whose reply is lost is sent again. With FIXED=1, each charge has an idempotency key.
"""

import os
import time
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, HTTPServer

FIXED = os.environ.get("FIXED") == "1"


def try_to_charge(order: str) -> bool:
    gateway = HTTPConnection(os.environ["GATEWAY"], timeout=20)
    try:
        gateway.request("POST", f"/charges/{order}", headers={"Idempotency-Key": order} if FIXED else {})
        return gateway.getresponse().status == 201
    except OSError:
        return False
    finally:
        gateway.close()


class Handler(BaseHTTPRequestHandler):
    def do_PUT(self) -> None:
        order = self.path.removeprefix("/orders/")
        while not try_to_charge(order):
            time.sleep(1)
        with open(os.environ["ORDERS"], "a") as orders:
            print(order, file=orders)
        self.send_response(204)
        self.end_headers()


HTTPServer(("127.0.0.1", 18080), Handler).serve_forever()
