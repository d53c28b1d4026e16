"""Measures the Python client kazoo for `npm run bench -- --clients`, and prints its speed as JSON.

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

# Limits the number of outstanding requests.
free_slots = threading.Semaphore(outstanding)
answered = 0


def on_reply(result):
    global answered
    result.get()
    answered += 1
    free_slots.release()


def run(ms):
    """Sends for `ms` milliseconds. Returns the number of replies, the seconds and CPU seconds."""
    answered_before = answered
    began = time.monotonic()
    cpu_before = time.process_time()

    while time.monotonic() - began < ms / 1000:
        free_slots.acquire()
        result = zk.get_async(PATH) if kind == "get" else zk.set_async(PATH, data)
        result.rawlink(on_reply)

    return answered - answered_before, time.monotonic() - began, time.process_time() - cpu_before


run(warm_ms)
operations, seconds, cpu = run(measured_ms)
print(json.dumps({"perSecond": operations / seconds, "cpuPerOperation": cpu * 1e6 / operations}))
zk.stop()
