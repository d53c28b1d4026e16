"""Programs that check themselves, each with a typical bug and without it. All use kazoo's defaults.

Usage: typical_bugs.py PROGRAM buggy|correct
"""

import os
import signal
import sys
import tempfile
import threading
import time
import uuid

from kazoo.client import KazooClient, KazooState
from kazoo.exceptions import (
    ConnectionLoss,
    NodeExistsError,
    NoNodeError,
    SessionExpiredError,
)

IS_BUGGY = sys.argv[2] == "buggy"
PATIENCE_SECONDS = 30


def fail(why):
    print(why, flush=True)
    os._exit(1)


def connect():
    zk = KazooClient(os.environ["ZOOKEEPER_CONNECT"])
    zk.start()
    return zk


def insist(step):
    while True:
        try:
            return step()
        except (ConnectionLoss, SessionExpiredError):
            time.sleep(0.1)


def keep_doing(step):
    def loop():
        while True:
            insist(step)
            time.sleep(0.1)

    threading.Thread(target=loop, daemon=True).start()


def must_keep_changing(what, read):
    while True:
        before = read()
        deadline = time.monotonic() + PATIENCE_SECONDS
        while read() == before:
            if time.monotonic() > deadline:
                fail(f"{what} has not changed for {PATIENCE_SECONDS} s.")
            time.sleep(0.1)


def parents():
    """The bug: a retry does not expect that the first try has created the node."""
    zk = connect()
    try:
        insist(lambda: zk.create("/app"))
    except NodeExistsError:
        if IS_BUGGY:
            fail("Somebody else has created /app.")


def cache():
    """The bug: the cache does not expect its session to end. The writer looks like the leader."""
    reader, writer = connect(), connect()
    insist(lambda: writer.ensure_path("/config"))
    insist(writer.Party("/writers").join)
    keep_doing(lambda: writer.set("/config", uuid.uuid4().hex.encode()))

    values, states = [], []
    is_stale = threading.Event()
    is_stale.set()
    reader.add_listener(lambda state: states.append(state) or is_stale.set())

    def refresh():
        is_stale.wait()
        is_stale.clear()
        if not (IS_BUGGY and KazooState.LOST in states):
            values.append(insist(lambda: reader.get("/config", lambda _: is_stale.set())))

    keep_doing(refresh)
    must_keep_changing("The cache", lambda: len(values))


def lock():
    """The bug: a worker does not look for the node of a create whose answer was lost."""
    turns = []

    def take_turn(zk):
        prefix = uuid.uuid4().hex + "-"
        names = lambda: sorted(zk.get_children("/lock"), key=lambda name: name[-10:])
        own = []

        def acquire():
            while True:
                queue = names()
                if not IS_BUGGY:
                    own[:] = [name for name in queue if name.startswith(prefix)]
                if not own or own[0] not in queue:
                    path = zk.create(f"/lock/{prefix}", ephemeral=True, sequence=True)
                    own[:] = [path.split("/")[-1]]
                elif queue[0] == own[0]:
                    return
                time.sleep(0.1)

        insist(acquire)
        turns.append(own[0])
        try:
            insist(lambda: zk.delete(f"/lock/{own[0]}"))
        except NoNodeError:
            pass

    for zk in [connect(), connect(), connect()]:
        insist(lambda: zk.ensure_path("/lock"))
        keep_doing(lambda zk=zk: take_turn(zk))
    must_keep_changing("The holder of the lock", lambda: len(turns))


def stale():
    """The bug: a reader learns of a write through another channel, and reads without a sync."""
    reader, writer = connect(), connect()
    insist(lambda: writer.ensure_path("/order"))

    def hand_over():
        written = writer.set("/order", b"").version

        # The other channel takes a while. Otherwise a busy machine could expose the bug before the
        # fault does.
        time.sleep(0.1)
        if not IS_BUGGY:
            reader.sync("/order")
        if reader.exists("/order").version < written:
            fail("The reader has missed the order.")

    keep_doing(hand_over)


def fencing():
    """The bug: the resource, a file, accepts a write from an earlier holder of the lock."""
    resource = tempfile.TemporaryFile("a+")  # noqa: SIM115, because it outlives this function
    os.fork()

    def write(token):
        # A resource that fences ignores each line whose token is below that of an earlier one.
        os.write(resource.fileno(), b"%020d\n" % token)
        tokens = os.pread(resource.fileno(), 2**30, 0).split()
        if IS_BUGGY and tokens != sorted(tokens):
            fail("An earlier holder has written.")

    def take_turn(zk):
        try:
            _, stat = zk.create("/holder", ephemeral=True, include_data=True)
        except NodeExistsError:
            stat = zk.exists("/holder")
            if stat is None or stat.ephemeralOwner != zk.client_id[0]:
                return

        time.sleep(0.5)
        write(stat.czxid)
        stat = zk.exists("/holder")
        if stat is not None and stat.ephemeralOwner == zk.client_id[0]:
            zk.delete("/holder")
        time.sleep(0.1)

    zk = connect()
    keep_doing(lambda: take_turn(zk))


signal.signal(signal.SIGTERM, lambda *_: os._exit(0))
threading.excepthook = lambda thread: fail(repr(thread.exc_value))
PROGRAMS = {"parents": parents, "cache": cache, "lock": lock, "stale": stale, "fencing": fencing}
PROGRAMS[sys.argv[1]]()
threading.Event().wait()
