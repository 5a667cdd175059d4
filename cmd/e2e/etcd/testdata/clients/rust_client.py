"""Executes one command of Rust's etcd-client for each line of the input.

See foreignClient in libraries_test.go.
"""

import asyncio
import contextlib
import os
import sys

from etcd_client import Client, ClientError, ConnectOptions, EtcdLockOption


async def main():
    options = ConnectOptions().with_user(os.environ["ETCD_USER"], os.environ["ETCD_PASSWORD"])
    client = Client(os.environ["ETCD_URLS"].split(","), options)
    held = contextlib.AsyncExitStack()
    while line := await asyncio.to_thread(sys.stdin.readline):
        try:
            match line.split():
                case ["lock", name]:
                    await held.enter_async_context(client.with_lock(EtcdLockOption(name.encode(), ttl=300)))
                case ["unlock"]:
                    await held.aclose()
                case _:
                    sys.exit(f"unknown command {line}")
            print("ok", flush=True)
        except ClientError as error:
            print("error", repr(error), flush=True)


asyncio.run(main())
