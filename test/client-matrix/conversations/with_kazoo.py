"""The conversation of the matrix (see ../README.md). Usage: with_kazoo.py threads|gevent"""

import os
import sys

from kazoo.client import KazooClient, KeeperState
from kazoo.exceptions import BadVersionError, NotReadOnlyCallError

if sys.argv[1] == "gevent":
    from gevent import sleep
    from gevent.queue import Queue
    from kazoo.handlers.gevent import SequentialGeventHandler as Handler
else:
    from queue import Queue
    from time import sleep

    from kazoo.handlers.threading import SequentialThreadingHandler as Handler

HOME = os.environ["MATRIX_HOME"]
SECRETS = os.environ["MATRIX_SECRETS"]
LARGE = b"0123456789" * 100_000


def open_session():
    options = {"read_only": os.environ["MATRIX_READ_ONLY"] == "yes"}
    if os.environ["MATRIX_TLS"] == "yes":
        options["use_ssl"] = True
        options["ca"] = f"{SECRETS}/authority.pem"
        options["certfile"] = f"{SECRETS}/client.crt"
        options["keyfile"] = f"{SECRETS}/client.key"
    if os.environ["MATRIX_SASL"] == "yes":
        user = {"username": "bob", "password": "secret"}
        options["sasl_options"] = {"mechanism": "DIGEST-MD5", **user}

    zk = KazooClient(os.environ["MATRIX_SERVER"], timeout=30, handler=Handler(), **options)
    zk.start()
    return zk


def expect(actual, expected):
    assert actual == expected, f"expected {expected!r:.100}, but got {actual!r:.100}"


class Conversation:
    def connect(self):
        self.zk = open_session()
        expect(self.zk.get(HOME)[0], b"home")

    def watches(self):
        path = f"{HOME}/watched"
        events = Queue()

        def note(event):
            events.put((event.type, event.path))

        self.zk.get_children(HOME, note)
        self.zk.create(path, b"first")
        expect(events.get(), ("CHILD", HOME))

        for _ in range(10):
            self.zk.get(path, note)
            self.zk.set(path, b"again")
            expect(events.get(), ("CHANGED", path))

    def pipeline(self):
        path = self.zk.create(f"{HOME}/pipeline")
        values = [str(number).encode() for number in range(200)]
        calls = [(self.zk.set_async(path, value), self.zk.get_async(path)) for value in values]

        for value, (write, read) in zip(values, calls):
            write.get()
            expect(read.get()[0], value)

    def large_values(self):
        path = self.zk.create(f"{HOME}/large", LARGE)
        for read in [self.zk.get_async(path) for _ in range(3)]:
            expect(read.get()[0], LARGE)

    def multi(self):
        path = f"{HOME}/multi"
        accepted = self.zk.transaction()
        accepted.create(path, b"created")
        accepted.set_data(path, b"set")
        accepted.commit()

        refused = self.zk.transaction()
        refused.delete(path)
        refused.check(HOME, 7)
        expect(type(refused.commit()[1]), BadVersionError)
        expect(self.zk.get(path)[0], b"set")

    def set_watch(self):
        # kazoo forgets plain watches with their connection. Its DataWatch sets them again.
        self.session = self.zk.client_id
        self.values = Queue()
        self.zk.DataWatch(f"{HOME}/watched", lambda data, _stat: self.values.put(data))
        expect(self.values.get(), b"again")

    def reconnection(self):
        expect(self.values.get(), b"changed")
        expect(self.zk.client_id, self.session)

    def lock(self):
        rival = open_session()
        held = self.zk.Lock(f"{HOME}/lock")
        wanted = rival.Lock(f"{HOME}/lock")
        owners = Queue()

        held.acquire()
        rival.handler.spawn(lambda: owners.put(wanted.acquire()))
        while len(held.contenders()) < 2:
            sleep(0.01)
        expect(wanted.is_acquired, False)

        held.release()
        expect(owners.get(), True)
        rival.stop()

    def close(self):
        self.zk.stop()

    def read_only(self):
        self.connect()
        expect(self.zk.client_state, KeeperState.CONNECTED_RO)
        expect(self.zk.get(f"{HOME}/large")[0], LARGE)
        try:
            self.zk.set(HOME, b"refused")
        except NotReadOnlyCallError:
            return
        raise AssertionError("a write was accepted")


conversation = Conversation()
print("ready", flush=True)
for line in sys.stdin:
    step = line.strip()
    getattr(conversation, step.replace("-", "_"))()
    print("ok", step, flush=True)
