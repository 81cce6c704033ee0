"""A relay for one TCP connection that stops a download at a certain byte."""

import math
import socket
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress


@contextmanager
def held_download(port: int, bytes_max: int) -> Iterator[int]:
    """Yield a port that leads to ``port``. Past ``bytes_max``, answers wait for the exit."""
    release = threading.Event()

    def copy(source: socket.socket, target: socket.socket, left: float) -> None:
        with suppress(OSError), source:
            while data := source.recv(65536):
                target.sendall(data)
                left -= len(data)
                if left < 0:
                    release.wait()

    def serve() -> None:
        client = listener.accept()[0]
        server = socket.create_connection(("127.0.0.1", port))
        threading.Thread(target=copy, args=(client, server, math.inf), daemon=True).start()
        copy(server, client, bytes_max)

    with socket.create_server(("127.0.0.1", 0)) as listener:
        threading.Thread(target=serve, daemon=True).start()
        try:
            yield listener.getsockname()[1]
        finally:
            release.set()
