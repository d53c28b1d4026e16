"""One of kazoo's own recipes, with default settings (docs/evidence/clients.md).

Usage: kazoo_stock.py lock|semaphore|queue|counter|watch
"""

import os
import signal
import sys
import time

from kazoo.client import KazooClient
from kazoo.exceptions import ConnectionLoss, NoNodeError, SessionExpiredError

PATIENCE_SECONDS = 30


def fail(why):
    print(why, flush=True)
    os._exit(1)


def insist(step):
    while True:
        try:
            return step()
        except (ConnectionLoss, SessionExpiredError) as error:
            print(f"{type(error).__name__} in {step.__name__}; trying again", flush=True)
            time.sleep(0.5)


def take_turns(make):
    """Two clients must get the lock in turn."""
    while True:
        for recipe in [make(first), make(second)]:
            insist(recipe.acquire)
            insist(recipe.release)
        yield


def queue():
    """An item that was put into the queue must come out of it."""
    producer, consumer = first.LockingQueue("/queue"), second.LockingQueue("/queue")
    while True:
        insist(lambda: producer.put(b"item"))
        while insist(producer.__len__) > 0:
            if insist(lambda: consumer.get(timeout=1)) is not None:
                try:
                    insist(consumer.consume)
                except NoNodeError:
                    # The item or its lock is gone, but this object would return it for ever.
                    consumer = second.LockingQueue("/queue")
        yield


def counter():
    """An increment that reports success must have added exactly one."""
    count = first.Counter("/counter")
    while True:
        before = insist(lambda: count.value)
        try:
            count += 1
        except (ConnectionLoss, SessionExpiredError):
            continue
        after = insist(lambda: count.value)
        if after != before + 1:
            fail(f"One increment has changed the counter from {before} to {after}.")
        yield


def watch():
    """A DataWatch must see each value that stays."""
    seen = set()
    insist(lambda: first.ensure_path("/config"))
    second.DataWatch("/config", lambda data, stat: seen.add(data))
    while True:
        value = str(time.time()).encode()
        insist(lambda: first.set("/config", value))
        while value not in seen:
            time.sleep(0.1)
        yield


RECIPES = {
    "lock": lambda: take_turns(lambda zk: zk.Lock("/lock")),
    "semaphore": lambda: take_turns(lambda zk: zk.Semaphore("/semaphore")),
    "queue": queue,
    "counter": counter,
    "watch": watch,
}

first, second = (KazooClient(os.environ["ZOOKEEPER_CONNECT"]) for _ in range(2))
first.start()
second.start()

signal.signal(signal.SIGTERM, lambda *_: os._exit(0))
signal.signal(signal.SIGALRM, lambda *_: fail(f"No round has ended for {PATIENCE_SECONDS} s."))
signal.alarm(PATIENCE_SECONDS)
for _ in RECIPES[sys.argv[1]]():
    signal.alarm(PATIENCE_SECONDS)
    time.sleep(0.1)
