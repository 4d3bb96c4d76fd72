"""Behave badly towards a server of our own, while wrk asks it for predictions on four connections."""

import contextlib
import gzip
import itertools
import json
import resource
import socket
import time
from collections import Counter
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from http.client import HTTPConnection

from harness import ROUTE, Server, scratch, serving, train_a9a

MEGABYTE = b" " * 2**20


def post(server: Server, body: bytes | Iterable[bytes], headers: dict[str, str] | None = None) -> str:
    with contextlib.closing(HTTPConnection(server.address, timeout=60)) as connection:
        connection.request("POST", ROUTE, body, headers or {})
        response = connection.getresponse()
        answer = json.load(response)
        return f"{response.status} {answer.get('error', answer)}"


def hold(server: Server, count: int, begun: bytes) -> str:
    """Open connections and send the beginning of a request. A new client must get its answer meanwhile."""
    host, port = server.address.split(":")
    with contextlib.ExitStack() as stack:
        held = []
        for _ in range(count):
            held.append(stack.enter_context(socket.create_connection((host, int(port)), timeout=60)))
            held[-1].sendall(begun)
        assert post(server, b'["3:1"]').startswith("200")
        return str(dict(Counter(c.recv(100).decode().split("\r")[0] or "closed" for c in held)))


def head(length: int) -> bytes:
    return f"POST {ROUTE} HTTP/1.1\r\nHost: localhost\r\nContent-Length: {length}\r\n\r\n".encode()


CASES: dict[str, Callable[[Server], str]] = {
    "nothing": lambda s: "",
    "15,000 silent connections": lambda s: hold(s, 15_000, b""),
    "2,000 slow clients": lambda s: hold(s, 2000, head(50 * 2**20) + b"{"),
    "30 slow clients of 40 MB": lambda s: hold(s, 30, head(50 * 2**20) + 40 * MEGABYTE),
    "deep JSON": lambda s: post(s, b'{"instances":' + b"[" * 10_000_000),
    "2 GB": lambda s: post(s, itertools.repeat(MEGABYTE, 2048), {"Content-Length": str(2**31)}),
    "2 GB in chunks": lambda s: post(s, itertools.repeat(MEGABYTE, 2048)),
    "2 GB in gzip": lambda s: post(s, gzip.compress(MEGABYTE) * 2048, {"Content-Encoding": "gzip"}),
    "NaN": lambda s: post(s, b'{"instances":[{"3":NaN}]}'),
}

_, most = resource.getrlimit(resource.RLIMIT_NOFILE)
resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
with scratch(), ThreadPoolExecutor() as pool:
    row = train_a9a("a9a")[:1]
    for name, behave in CASES.items():
        with serving("a9a", "--timeout", "6s") as server:
            load = pool.submit(server.load, row, 5, 4)
            time.sleep(0.5)
            said = behave(server)
            print(f"{name:26}{load.result()}, at most {server.megabytes():3.0f} MB   {said}", flush=True)
