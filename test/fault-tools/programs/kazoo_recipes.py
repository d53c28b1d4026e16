"""Uses kazoo's recipes from several clients, until it is stopped. It checks nothing itself."""

import os
import threading
import time

from kazoo.client import KazooClient
from kazoo.exceptions import KazooException
from kazoo.recipe.cache import TreeCache
from kazoo.retry import KazooRetry
from kazoo.security import make_digest_acl

HOSTS = os.environ["ZOOKEEPER_CONNECT"]
PASSWORD = "correct-horse-battery"


def insist(step):
    """Repeats a step of the start until it succeeds. The first fault can come before that."""
    KazooRetry(max_tries=-1, max_delay=0.5)(step)


def connect(**options):
    # The short timeout lets sessions expire during a fault.
    zk = KazooClient(f"{HOSTS}/kazoo", timeout=2, connection_retry={"max_tries": -1}, **options)
    insist(lambda: zk.start(timeout=60))
    insist(lambda: zk.ensure_path("/"))
    return zk


def count_under_lock(zk):
    with zk.Lock("/lock"):
        counter = zk.Counter("/counter")
        counter += 1


def count_without_lock(zk):
    counter = zk.Counter("/counter")
    counter += 1


def use_queue(zk):
    queue = zk.LockingQueue("/queue")
    queue.put(os.urandom(2000))
    if queue.get(timeout=0.2) is not None:
        queue.consume()


def take_part(zk):
    with zk.Semaphore("/semaphore", max_leases=1):
        party = zk.Party("/party")
        party.join()
        party.leave()
    zk.Election("/election").run(time.sleep, 0.01)


def keep_secret(zk):
    if zk.exists("/secret") is None:
        zk.create("/secret", acl=[make_digest_acl("alice", PASSWORD, all=True)])
    zk.set("/secret", b"known to alice")
    zk.get_acls("/secret")


def read_secret(zk):
    zk.get("/secret")


def repeat(step, zk):
    while True:
        try:
            step(zk)
        except KazooException:
            time.sleep(0.05)
        time.sleep(0.02)


observer = connect()
insist(lambda: TreeCache(observer, "/queue").start())
observer.DataWatch("/counter", lambda data, stat: None)

steps = [count_under_lock, count_without_lock, use_queue, take_part] * 2 + [read_secret]
jobs = [(step, connect()) for step in steps]
jobs.append((keep_secret, connect(auth_data=[("digest", f"alice:{PASSWORD}")])))
for job in jobs:
    threading.Thread(target=repeat, args=job, daemon=True).start()

print("kazoo is at work", flush=True)
threading.Event().wait()
