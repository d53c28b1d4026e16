"""Runs an unmodified kazoo against a server without a quorum. Prints "ok NAME" after each step.

Usage: kazoo_read_only.py HOSTS
"""

import logging
import sys
import threading

from kazoo.client import KazooClient, KeeperState
from kazoo.exceptions import NotReadOnlyCallError

logging.basicConfig(level=logging.CRITICAL)
client = KazooClient(hosts=sys.argv[1], timeout=10.0, read_only=True)
writable = threading.Event()


@client.add_listener
def on_state_change(_):
    if client.client_state == KeeperState.CONNECTED:
        writable.set()


client.start(timeout=20)
assert client.client_state == KeeperState.CONNECTED_RO, client.client_state
assert "zookeeper" in client.get_children("/")

for write in (
    lambda: client.create("/b"),
    lambda: client.set("/zookeeper", b"2"),
    lambda: client.sync("/"),
):
    try:
        write()
    except NotReadOnlyCallError:
        continue
    raise AssertionError("a write was taken")
assert client.exists("/b") is None
print("ok read-only", flush=True)

assert writable.wait(30), client.client_state
client.create("/kazoo", ephemeral=True)
print("ok writable", flush=True)
client.stop()
