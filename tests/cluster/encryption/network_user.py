#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""network_user.py - another program in the network namespaces of a test cluster.

  watch TEXT COMMAND...   prints whether TEXT passed eth0 while the command ran
  cut HERE NODE           relays calls to a node, and cuts each at a later point
  garbage NODE            sends bad input; the node must close each connection
  idle NODE COUNT         opens so many silent connections, and then more

cut and idle print "ready" when the test may go on.
"""
import collections
import contextlib
import itertools
import random
import resource
import select
import socket
import ssl
import subprocess
import sys
import time

from deadline import DEADLINE

ETH_P_ALL = 3
# The ClientHello, the node's answer, the caller's certificate and HELLO, and
# the node's HELLO and configuration.
FLIGHTS = 4


def split(address):
    host, port = address.split(":")
    return host, int(port)


def call(address):
    return socket.create_connection(split(address), DEADLINE)


def watch(text, *command):
    card = socket.socket(socket.AF_PACKET, socket.SOCK_RAW)
    card.bind(("eth0", ETH_P_ALL))
    child = subprocess.Popen(command)
    seen = b""
    while child.poll() is None or select.select([card], [], [], 0)[0]:
        if select.select([card], [], [], 0.01)[0]:
            seen += card.recv(1 << 16)
    assert child.returncode == 0 and seen
    print("visible" if text.encode() in seen else "hidden")


def relay(caller, node, last_flight, share):
    """Pass on only a share of the last flight. Return whether it was reached."""
    flight, sender = 0, None
    while True:
        source = select.select([caller, node], [], [], DEADLINE)[0][0]
        target = node if source is caller else caller
        data = source.recv(1 << 16)
        if not data:
            return False
        flight += source is not sender
        sender = source
        if flight == last_flight:
            target.sendall(data[:int(len(data) * share)])
            return True
        target.sendall(data)


def cut(here, address):
    listener = socket.create_server(split(here))
    listener.settimeout(DEADLINE)
    print("ready", flush=True)

    def relay_next(last_flight, share):
        with listener.accept()[0] as caller, call(address) as node:
            with contextlib.suppress(ConnectionError):
                return relay(caller, node, last_flight, share)
        return False

    for point in itertools.product(range(1, FLIGHTS + 1), (0, 0.5)):
        while not relay_next(*point):
            pass
    while True:
        relay_next(None, 1)


def tls_client(version):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    context.maximum_version = version
    return context


def client_hello():
    out = ssl.MemoryBIO()
    with contextlib.suppress(ssl.SSLWantReadError):
        tls_client(ssl.TLSVersion.TLSv1_3).wrap_bio(ssl.MemoryBIO(), out).do_handshake()
    return out.read()


def garbage(address):
    hello, noise = client_hello(), random.Random(1).randbytes(1 << 16)
    endless = b"\x16\x03\x01\x00\x04\x01\x01\xff\xff" + b"\x16\x03\x01\x00\x01x" * 9000
    inputs = [b"", b"GET / HTTP/1.0\r\n\r\n", noise, hello[:5] + noise, hello,
              hello + noise, endless]
    callers = [call(address) for _ in inputs]
    for caller, data in zip(callers, inputs):
        with contextlib.suppress(ConnectionError):
            caller.sendall(data)
    for version in ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3:  # without a key
        with contextlib.suppress(ssl.SSLError, ConnectionError):
            session = tls_client(version).wrap_socket(call(address))
            assert session.version() == "TLSv1.3" and session.recv(1) == b""
    with contextlib.suppress(ConnectionError), call(address) as slow:
        for byte in hello[:-1]:
            slow.send(bytes([byte]))
            time.sleep(0.1)
        sys.exit("a slow caller is not closed")
    for caller in callers:
        with contextlib.suppress(ConnectionError):
            while caller.recv(1 << 16):
                pass


def idle(address, count):
    limit = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (limit, limit))
    callers = collections.deque(maxlen=min(int(count), limit - 16))
    for _ in range(int(count)):
        callers.append(call(address))
    print("ready", flush=True)
    while True:
        callers.append(call(address))
        time.sleep(0.002)


{"watch": watch, "cut": cut, "garbage": garbage, "idle": idle}[sys.argv[1]](*sys.argv[2:])
