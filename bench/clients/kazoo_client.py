"""Prints kazoo's speed as JSON, like javascript-client.

Usage: kazoo_client.py ADDRESS KIND OUTSTANDING BYTES WARM_MS MEASURED_MS
"""

import json
import sys
import threading
import time

from kazoo.client import KazooClient

PATH = "/measured"
address, kind = sys.argv[1:3]
outstanding, size, warm_ms, measured_ms = map(int, sys.argv[3:])
zk = KazooClient(hosts=address)
zk.start()
data = b"x" * size
free = threading.Semaphore(outstanding)
answered = 0


def replied(result):
    global answered
    result.get()
    answered += 1
    free.release()


def run(ms):
    """Sends for `ms` milliseconds. Returns the number of replies, seconds and CPU seconds."""
    before, began, cpu = answered, time.monotonic(), time.process_time()
    while time.monotonic() - began < ms / 1000:
        free.acquire()
        result = zk.get_async(PATH) if kind == "get" else zk.set_async(PATH, data)
        result.rawlink(replied)
    return answered - before, time.monotonic() - began, time.process_time() - cpu


run(warm_ms)
operations, seconds, cpu = run(measured_ms)
print(json.dumps({"perSecond": operations / seconds, "cpuPerOperation": cpu * 1e6 / operations}))
zk.stop()
