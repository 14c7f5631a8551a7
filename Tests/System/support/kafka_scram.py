"""SASL listeners with SCRAM-SHA-512 in front of the brokers of kafka_mock.py."""

import base64
import hashlib
import hmac
import secrets
import socket
import socketserver
import struct
import threading
from contextlib import suppress

SASL_HANDSHAKE, API_VERSIONS, SASL_AUTHENTICATE = 17, 18, 36
UNSUPPORTED_VERSION, SASL_AUTHENTICATION_FAILED = 35, 58
MECHANISM, SALT, ITERATIONS, HOST = b"SCRAM-SHA-512", b"salt", 4096, "127.0.0.1"
REFUSAL = b"Authentication failed during authentication due to invalid credentials with SASL mechanism " + MECHANISM


def sized(data, size=">i"):
    return struct.pack(size, len(data)) + data


def receive(connection):
    def exactly(count):
        data = connection.recv(count, socket.MSG_WAITALL)
        if len(data) < count:
            raise ConnectionResetError
        return data

    return exactly(struct.unpack(">i", exactly(4))[0])


class Login:
    """The server's side of RFC 5802."""

    def __init__(self, password, accepts_repeated_nonce):
        self._salted = hashlib.pbkdf2_hmac("sha512", password.encode(), SALT, ITERATIONS)
        self._accepts_repeated_nonce = accepts_repeated_nonce
        self._nonce = self._transcript = b""
        self.is_complete = False

    def respond(self, message):
        """None refuses the login."""
        fields = dict(field.split(b"=", 1) for field in message.split(b",") if b"=" in field)
        if not self._nonce:
            self._nonce = fields[b"r"] + secrets.token_hex(8).encode()
            challenge = b"r=%s,s=%s,i=%d" % (self._nonce, base64.b64encode(SALT), ITERATIONS)
            self._transcript = message.split(b",", 2)[2] + b"," + challenge + b","
            return challenge
        nonce = fields[b"r"][-len(self._nonce):] if self._accepts_repeated_nonce else fields[b"r"]
        signed = self._transcript + message.rpartition(b",p=")[0]
        key = hmac.digest(self._salted, b"Client Key", "sha512")
        signature = hmac.digest(hashlib.sha512(key).digest(), signed, "sha512")
        proof = bytes(a ^ b for a, b in zip(key, signature, strict=True))
        if nonce != self._nonce or base64.b64decode(fields[b"p"]) != proof:
            return None
        self.is_complete = True
        server_key = hmac.digest(self._salted, b"Server Key", "sha512")
        return b"v=" + base64.b64encode(hmac.digest(server_key, signed, "sha512"))


class ScramListeners:
    """Kafka 4 compares the client's last nonce exactly. Kafka 3.9 only compares its end."""

    def __init__(self, mock, password, kafka_version):
        self._password, self._accepts_repeated_nonce = password, kafka_version < 4
        ports = [int(server.rpartition(":")[2]) for server in mock.servers.split(",")]
        self._servers = {port: self._listen(port) for port in ports}
        self.url = f"kafka://{HOST}:{self._servers[ports[0]].server_address[1]}"

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for server in self._servers.values():
            server.shutdown()
            server.server_close()

    def _listen(self, port):
        def handle(client, *_):
            with suppress(OSError), socket.create_connection((HOST, port)) as broker:
                if self._log_in(client, broker):
                    self._relay(client, broker)

        server = socketserver.ThreadingTCPServer((HOST, 0), handle)
        server.daemon_threads = True
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        return server

    def _log_in(self, client, broker):
        login = Login(self._password, self._accepts_repeated_nonce)
        while not login.is_complete:
            request = receive(client)
            api, version, correlation, id_size = struct.unpack_from(">hh4sh", request)
            if api == API_VERSIONS and version > 0:
                body = struct.pack(">hihhh", UNSUPPORTED_VERSION, 1, API_VERSIONS, 0, 0)
            elif api == API_VERSIONS:
                broker.sendall(sized(request))
                apis = receive(broker)[10:] + struct.pack(">6h", SASL_HANDSHAKE, 0, 1, SASL_AUTHENTICATE, 0, 0)
                body = struct.pack(">hi", 0, len(apis) // 6) + apis
            elif api == SASL_HANDSHAKE:
                body = struct.pack(">hi", 0, 1) + sized(MECHANISM, ">h")
            elif api == SASL_AUTHENTICATE and (response := login.respond(request[14 + id_size:])):
                body = struct.pack(">hh", 0, -1) + sized(response)
            else:
                error = struct.pack(">h", SASL_AUTHENTICATION_FAILED) + sized(REFUSAL, ">h")
                client.sendall(sized(correlation + error + sized(b"")))
                return False
            client.sendall(sized(correlation + body))
        return True

    def _relay(self, client, broker):
        """The metadata names the listeners instead of the brokers."""

        def address(port):
            return HOST.encode() + struct.pack(">i", port)

        while True:
            broker.sendall(sized(receive(client)))
            response = receive(broker)
            for port, server in self._servers.items():
                response = response.replace(address(port), address(server.server_address[1]))
            client.sendall(sized(response))
