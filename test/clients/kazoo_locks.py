"""kazoo's part of recipes.test.ts.

For each line "KIND PATH" it tries that lock, says whether it got it, and holds it until the next
line.
"""

import sys

from kazoo.client import KazooClient

client = KazooClient(sys.argv[1])
client.start()
held = None
for line in sys.stdin:
    if held is not None:
        held.release()

    kind, path = line.split()
    if kind == "Election":
        lock = client.Election(path, "kazoo").lock
    else:
        lock = getattr(client, kind)(path)

    held = lock if lock.acquire(blocking=False) else None
    print("holds" if held else "taken", flush=True)
