"""A session that writes until a line comes in, and then looks for its writes.

Usage: kazoo_writer.py HOSTS
"""

import sys
import threading
import time

from kazoo.client import KazooClient
from kazoo.exceptions import NodeExistsError
from kazoo.retry import KazooRetry


def retry_forever():
    return KazooRetry(max_tries=-1, delay=0.05, max_delay=0.5)


zk = KazooClient(hosts=sys.argv[1], timeout=10, connection_retry=retry_forever())
zk.start(timeout=30)
session = zk.client_id[0]
zk.create("/written")
zk.create("/alive", ephemeral=True)

ended = threading.Event()
threading.Thread(target=lambda: (sys.stdin.readline(), ended.set()), daemon=True).start()
print("ready", flush=True)

count = 0
while not ended.is_set():
    try:
        retry_forever()(zk.create, f"/written/{count}")
    except NodeExistsError:
        pass  # The connection was lost after the write and before its answer.
    count += 1
    time.sleep(0.01)

found = set(retry_forever()(zk.get_children, "/written"))
missing = sum(str(number) not in found for number in range(count))
kept = zk.client_id[0] == session and retry_forever()(zk.exists, "/alive") is not None
print(f"{count} writes, {missing} missing, session {'kept' if kept else 'lost'}", flush=True)
zk.stop()
