"""kazoo's part of contention.test.ts. For each line "ROLE PATH ROUNDS [NAME]" it starts a member.

A member with a name works until the test opens the barrier of that name.
"""
import sys
from threading import Thread

from kazoo.client import KazooClient

client = KazooClient(sys.argv[1], timeout=30)
client.start()
LOCKS = {"lock": client.Lock, "read": client.ReadLock, "write": client.WriteLock}


class Announcing:
    """A client that announces its arrival only when the barrier lists the members.

    kazoo watches `ready` only after it has created its node, and hangs if a round passes in
    between. So the member counts as arrived only after that.
    """

    def __init__(self, announce):
        self.announce = announce

    def __getattr__(self, name):
        if name == "get_children":
            self.announce()
        return getattr(client, name)


def member(role, path, rounds, name=None):
    def log(entry):
        client.create(f"{path}-log/{entry} ", sequence=True)

    def work():
        log(f"begin {name or role}")
        client.Barrier(f"{path}-gate-{name or role}").wait()
        log(f"end {name or role}")

    for number in range(int(rounds)):
        if role == "kazoo":
            client.Election(path).run(work)
        elif role == "barrier":
            barrier = client.DoubleBarrier(f"{path}/{number}", 4)
            barrier.client = Announcing(lambda: log(f"arrive {number}"))
            barrier.enter()
            barrier.client = client
            log(f"enter {number}")
            barrier.leave()
        elif role == "member":
            barrier = client.DoubleBarrier(path, 3)
            barrier.node_name = name.replace("-", "")
            barrier.create_path = f"{path}/{barrier.node_name}"
            barrier.enter()
            work()
            barrier.leave()
            log(f"leave {name}")
        else:
            with LOCKS[role](path):
                work()
    if name is None:
        print("finished", flush=True)


print("ready", flush=True)
for line in sys.stdin:
    Thread(target=member, args=line.split()).start()
