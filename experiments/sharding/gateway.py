"""An S3 server on loopback, behind a proxy that counts what it serves."""

import os
import socket
import socketserver
import subprocess
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from cluster import free_port, process, wait_for
from data import ROOT, Dataset

KEY, SECRET, REGION = "test-key", "test-secret", "us-east-1"


class Proxy(socketserver.ThreadingTCPServer):
    """Forwards connections to the gateway. It counts requests, and the bytes of responses with their headers."""

    daemon_threads = True
    request_queue_size = 128

    def __init__(self, gateway: int) -> None:
        super().__init__(("127.0.0.1", 0), Connection)
        self.gateway = gateway
        self.lock = threading.Lock()
        self.requests = self.served = 0

    def take_counts(self) -> tuple[int, int]:
        """Returns the requests and bytes since the last call."""
        with self.lock:
            counts, self.requests, self.served = (self.requests, self.served), 0, 0
        return counts

    def environment(self) -> dict[str, str]:
        """The environment of a client, without the user's own AWS settings."""
        return {name: value for name, value in os.environ.items() if not name.startswith("AWS_")} | {
            "AWS_ENDPOINT_URL": f"http://127.0.0.1:{self.server_address[1]}",
            "AWS_ACCESS_KEY_ID": KEY,
            "AWS_SECRET_ACCESS_KEY": SECRET,
            "AWS_REGION": REGION,
            "AWS_CONFIG_FILE": os.devnull,
            "AWS_SHARED_CREDENTIALS_FILE": os.devnull,
        }

    def put(self, path: str, *options: str) -> None:
        command = ["curl", "-fsS", "--noproxy", "*", "-X", "PUT", "-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD"]
        command += ["--aws-sigv4", f"aws:amz:{REGION}:s3", "--user", f"{KEY}:{SECRET}"]
        subprocess.run([*command, *options, f"http://127.0.0.1:{self.gateway}/{path}"], check=True)

    def upload(self, dataset: Dataset) -> str:
        """Puts a dataset into a new bucket, and returns its URL."""
        bucket = dataset.format.replace(".", "-")
        self.put(bucket)
        for f in dataset.files:
            self.put(f"{bucket}/train/{f.name}", "--upload-file", str(f))
        return f"s3://{bucket}/train/"


class Connection(socketserver.BaseRequestHandler):
    server: Proxy

    def handle(self) -> None:
        with socket.create_connection(("127.0.0.1", self.server.gateway)) as gateway:
            requests = threading.Thread(target=self.copy, args=(self.request, gateway), daemon=True)
            requests.start()
            self.copy(gateway, self.request)
            requests.join()

    def copy(self, source: socket.socket, target: socket.socket) -> None:
        with suppress(OSError):  # either side may hang up
            target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while data := source.recv(1 << 16):
                with self.server.lock:
                    if source is self.request:
                        self.server.requests += data.startswith((b"GET ", b"HEAD "))
                    else:
                        self.server.served += len(data)
                target.sendall(data)
        with suppress(OSError):
            target.shutdown(socket.SHUT_RDWR)


def listens(port: int) -> bool:
    with socket.socket() as s:
        return s.connect_ex(("127.0.0.1", port)) == 0


@contextmanager
def serve(work: Path) -> Iterator[Proxy]:
    """Runs the versitygw that the tests of internal/storage/source use. The first call compiles it."""
    module = ROOT / "internal/storage/source/s3test"
    binary = subprocess.check_output(["go", "-C", str(module), "tool", "-n", "versitygw"], text=True).strip()
    objects, metadata, port = work / "objects", work / "metadata", free_port()
    objects.mkdir()
    metadata.mkdir()
    command = [binary, "--port", f"127.0.0.1:{port}", "--region", REGION, "posix", "--sidecar", str(metadata)]
    credentials = {"ROOT_ACCESS_KEY_ID": KEY, "ROOT_SECRET_ACCESS_KEY": SECRET}
    with process([*command, str(objects)], work / "gateway.log", credentials), Proxy(port) as proxy:
        wait_for("the S3 gateway", lambda: listens(port))
        threading.Thread(target=proxy.serve_forever, daemon=True).start()
        try:
            yield proxy
        finally:
            proxy.shutdown()
