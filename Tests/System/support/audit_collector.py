"""An HTTP endpoint for AUDIT_LOG on 127.0.0.1, which can fail or stall on demand."""

import json
import ssl
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer


class Collector:
    """`status` is its response; while `is_open` is cleared, requests get none."""

    def __init__(self, certificate=None):
        self.status, self.batches, self.requests = 204, [], []
        self.is_open = threading.Event()
        self.is_open.set()
        collector = self

        class Handler(BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"

            def do_POST(self):
                body = self.rfile.read(int(self.headers["Content-Length"]))
                collector.requests.append((self.path, self.headers))
                collector.is_open.wait()
                status = collector.status
                if status < 300:
                    collector.batches.append(body)
                self.send_response(status)
                self.send_header("Content-Length", "0")
                self.end_headers()

            def log_message(self, *arguments):
                pass

        self.server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        # Tests kill gateways that are connected.
        self.server.handle_error = lambda *arguments: None
        if certificate:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(certificate.chain, certificate.key)
            self.server.socket = context.wrap_socket(self.server.socket, server_side=True)
        self.url = f"{'https' if certificate else 'http'}://127.0.0.1:{self.server.server_port}"
        threading.Thread(target=self.server.serve_forever, args=(0.05,), daemon=True).start()

    def records(self):
        return [json.loads(line) for batch in list(self.batches) for line in batch.splitlines()]

    def close(self):
        self.is_open.set()
        self.server.shutdown()
        self.server.server_close()
