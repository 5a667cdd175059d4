"""Executes one command of python-etcd3 on the first member for each line of the input.

See foreignClient in libraries_test.go.
"""

import os
import queue
import sys
from urllib.parse import urlparse

import etcd3
import grpc
from etcd3 import etcdrpc

TIMEOUT_SECONDS = 30


def connect():
    url = urlparse(os.environ["ETCD_URLS"].split(",")[0])
    return etcd3.client(
        url.hostname,
        url.port,
        ca_cert=os.environ["ETCD_CA"] or None,
        user=os.environ["ETCD_USER"] or None,
        password=os.environ["ETCD_PASSWORD"] or None,
        timeout=TIMEOUT_SECONDS,
    )


class Commands:
    def __init__(self):
        self.client = connect()
        self.lease = None
        self.watched = queue.Queue()  # receives responses, and the error that ends a watch

    def execute(self, words):
        match words:
            case ["put", key]:
                self.client.put(key, "v", lease=self.lease)
            case ["put-with-metadata", key, size]:
                request = etcdrpc.PutRequest(key=key.encode())
                self.client.kvstub.Put(request, TIMEOUT_SECONDS, metadata=[("padding", "x" * int(size))])
            case ["grant"]:
                self.lease = self.client.lease(60)
            case ["refresh"]:
                if self.lease.refresh()[0].TTL <= 0:
                    return "error the lease has expired"
            case ["watch", key]:
                self.client.add_watch_callback(key, self.watched.put)
            case ["next-event"]:
                response = self.watched.get(timeout=TIMEOUT_SECONDS)
                if isinstance(response, Exception):
                    raise response
                return response.events[0].key.decode()
            case _:
                sys.exit(f"unknown command {words}")
        return "ok"


commands = Commands()
for line in sys.stdin:
    try:
        print(commands.execute(line.split()), flush=True)
    except grpc.RpcError as error:
        print("error", error.code().name, repr(error.details()), flush=True)
    except etcd3.Etcd3Exception as error:
        print("error", repr(error), flush=True)
