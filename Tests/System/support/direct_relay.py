"""A relay in front of a storage node that records and disturbs its direct connections."""

import socket
import threading
from contextlib import suppress


class DirectRelay:
    def __init__(self, target):
        host, port = target.rsplit(":", 1)
        self._target = host, int(port)
        self._listener = socket.create_server(("127.0.0.1", 0))
        self.address = f"127.0.0.1:{self._listener.getsockname()[1]}"
        # What happens to the node's bytes: "pass", "flip" or "drop".
        self.mode = "pass"
        self.seen = bytearray()
        self.prefaces = []
        threading.Thread(target=self._accept, daemon=True).start()

    def close(self):
        self._listener.shutdown(socket.SHUT_RDWR)
        self._listener.close()

    def _accept(self):
        with suppress(OSError):
            while True:
                threading.Thread(target=self._serve, args=(self._listener.accept()[0],), daemon=True).start()

    def _serve(self, client):
        with suppress(OSError), client, socket.create_connection(self._target) as node:
            first = client.recv(1 << 16)
            is_direct = first.startswith(b"dstd")
            if is_direct:
                self.prefaces.append(first)
            node.sendall(first)
            threading.Thread(target=self._copy, args=(client, node, False), daemon=True).start()
            self._copy(node, client, is_direct)

    def _copy(self, source, destination, is_direct):
        with suppress(OSError):
            while data := bytearray(source.recv(1 << 16)):
                if is_direct:
                    self.seen += data
                    if self.mode == "drop":
                        continue
                    if self.mode == "flip" and len(data) > 1000:
                        data[500] ^= 1
                destination.sendall(data)
        with suppress(OSError):
            destination.shutdown(socket.SHUT_RDWR)
