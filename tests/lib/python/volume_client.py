# SPDX-License-Identifier: Apache-2.0
"""Speaks Docker's protocol for volume plugins, without an engine.

usage: volume_client.py SOCKET CALL [MEMBER=VALUE...]

Opts.KEY=VALUE is an option. It prints the answer, and exits with 1 if that is an error.
"""
import json
import socket
import sys

from deadline import DEADLINE


def connect(path):
    connection = socket.socket(socket.AF_UNIX)
    try:
        connection.connect(str(path))
    except OSError:
        connection.close()
        raise
    connection.settimeout(DEADLINE)
    return connection


def header(call, size, method="POST"):
    path = "Plugin.Activate" if call == "Activate" else f"VolumeDriver.{call}"
    return f"{method} /{path} HTTP/1.1\r\nHost: plugin\r\nContent-Length: {size}\r\n\r\n".encode()


def encode(call, **members):
    body = json.dumps(members).encode()
    return header(call, len(body)) + body


def receive(connection):
    """Return the status and the body of the answer, and close the connection."""
    with connection, connection.makefile("rb") as stream:
        status = int(stream.readline().split()[1])
        fields = dict(line.lower().split(b":", 1) for line in iter(stream.readline, b"\r\n"))
        return status, stream.read(int(fields[b"content-length"]))


def send(path, data):
    connection = connect(path)
    connection.sendall(data)
    return connection


def answer_of(connection):
    status, body = receive(connection)
    answer = json.loads(body)
    assert (status != 200) == ("Err" in answer), f"status {status} with {answer}"
    return answer


def members_of(words):
    members = {}
    for key, value in (word.split("=", 1) for word in words):
        if key.startswith("Opts."):
            members.setdefault("Opts", {})[key.removeprefix("Opts.")] = value
        else:
            members[key] = value
    return members


if __name__ == "__main__":
    request = encode(sys.argv[2], **members_of(sys.argv[3:]))
    result = answer_of(send(sys.argv[1], request))
    print(json.dumps(result))
    sys.exit("Err" in result)
