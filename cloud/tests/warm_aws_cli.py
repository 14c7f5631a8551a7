"""The real AWS CLI without its start-up time, which a test of cloud/up would pay 150 times.

    warm_aws_cli.py serve DESCRIPTOR          loads the CLI, and forks for each call on that socket
    warm_aws_cli.py call SOCKET ARGUMENT...   runs it with this process's streams and environment
"""

import marshal
import os
import socket
import sys

SERVICES = ("autoscaling", "ec2", "s3", "secretsmanager", "service-quotas", "sts")
REQUEST_BYTES_MAX = 1 << 17
IDLE_SECONDS = 1800
STREAMS = (0, 1, 2)


def call(path: str, *arguments: str) -> int:
    with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as connection:
        connection.connect(path)
        socket.send_fds(connection, [marshal.dumps((arguments, dict(os.environ)))], STREAMS)
        return int(connection.recv(16))


def serve(descriptor: str) -> None:
    # Imported here, so that a call stays cheap.
    import functools
    import gc

    from awscli.clidriver import create_clidriver

    loader = create_clidriver().session.get_component("data_loader")
    type(loader.file_loader).load_file = staticmethod(functools.cache(loader.file_loader.load_file))
    type(loader).list_available_services = staticmethod(loader.list_available_services)
    loader.load_data("endpoints")
    for service in SERVICES:
        for kind in ("service-2", "endpoint-rule-set-1", "paginators-1"):
            loader.load_service_model(service, kind)
    gc.disable()
    listener = socket.socket(fileno=int(descriptor))
    listener.settimeout(IDLE_SECONDS)
    connection, _ = listener.accept()
    while os.fork():
        connection.close()
        os.wait()
        connection, _ = listener.accept()

    request, descriptors, *_ = socket.recv_fds(connection, REQUEST_BYTES_MAX, len(STREAMS))
    arguments, environment = marshal.loads(request)
    for received, stream in zip(descriptors, STREAMS):
        os.dup2(received, stream)
    # Importing awscli has set it.
    environment["AWS_DATA_PATH"] = os.environ["AWS_DATA_PATH"]
    os.environ.clear()
    os.environ.update(environment)
    code = create_clidriver().main(list(arguments))
    sys.stdout.flush()
    connection.send(str(code or 0).encode())
    os._exit(0)


if __name__ == "__main__":
    sys.exit({"call": call, "serve": serve}[sys.argv[1]](*sys.argv[2:]))
