"""The conversation of the matrix (see ../README.md), with aiozk."""

import asyncio
import os
import sys

from aiozk import WatchEvent, ZKClient
from aiozk.exc import NotReadOnly
from aiozk.states import States

HOME = os.environ["MATRIX_HOME"]
WATCHED = f"{HOME}/watched"
LARGE = b"0123456789" * 100_000


async def open_session():
    address, _, chroot = os.environ["MATRIX_SERVER"].partition("/")
    read_only = os.environ["MATRIX_READ_ONLY"] == "yes"
    zk = ZKClient(address, chroot=chroot, session_timeout=30, allow_read_only=read_only)

    # zk.start() would also create the chroot, which a read-only server refuses.
    await zk.session.start()
    return zk


def expect(actual, expected):
    assert actual == expected, f"expected {expected!r:.100}, but got {actual!r:.100}"


class Conversation:
    async def connect(self):
        self.zk = await open_session()
        expect(await self.zk.get_data(HOME), b"home")

    async def watches(self):
        creation = self.zk.wait_for_events([WatchEvent.CHILDREN_CHANGED], HOME)
        await self.zk.get_children(HOME, watch=True)
        await self.zk.create(WATCHED, b"first")
        await creation

        for _ in range(10):
            change = self.zk.wait_for_events([WatchEvent.DATA_CHANGED], WATCHED)
            await self.zk.get(WATCHED, watch=True)
            await self.zk.set(WATCHED, b"again", -1)
            await change

    async def pipeline(self):
        path = await self.zk.create(f"{HOME}/pipeline")
        values = [str(number).encode() for number in range(200)]
        calls = []
        for value in values:
            calls += [self.zk.set(path, value, -1), self.zk.get_data(path)]

        answers = await asyncio.gather(*calls)
        expect(answers[1::2], values)

    async def large_values(self):
        path = await self.zk.create(f"{HOME}/large", LARGE)
        expect(await asyncio.gather(*[self.zk.get_data(path) for _ in range(3)]), [LARGE] * 3)

    async def multi(self):
        path = f"{HOME}/multi"
        async with self.zk.begin_transaction() as accepted:
            accepted.create(path, b"created")
            accepted.set_data(path, b"set")

        refused = self.zk.begin_transaction()
        refused.delete(path)
        refused.check_version(HOME, 7)
        expect(bool(await refused.commit()), False)
        expect(await self.zk.get_data(path), b"set")

    async def set_watch(self):
        self.session_id = self.zk.session.session_id
        self.change = self.zk.wait_for_events([WatchEvent.DATA_CHANGED], WATCHED)
        await self.zk.get(WATCHED, watch=True)

    async def reconnection(self):
        # With any server, an idle aiozk reconnects only after a ping has timed out, which takes
        # the whole session timeout. So it is told that its connection is lost.
        self.zk.session.state.transition_to(States.SUSPENDED)

        await self.change
        expect(await self.zk.get_data(WATCHED), b"changed")
        expect(self.zk.session.session_id, self.session_id)

    async def lock(self):
        path = await self.zk.create(f"{HOME}/lock")
        rival = await open_session()
        held = self.zk.recipes.Lock(path)
        await held.acquire()

        wanted = asyncio.create_task(rival.recipes.Lock(path).acquire())
        while len(await self.zk.get_children(path)) < 2:
            await asyncio.sleep(0.01)
        expect(wanted.done(), False)

        await held.release()
        await wanted
        await rival.close()

    async def close(self):
        await self.zk.close()

    async def read_only(self):
        await self.connect()
        expect(await self.zk.get_data(f"{HOME}/large"), LARGE)
        try:
            await self.zk.set(HOME, b"refused", -1)
        except NotReadOnly:
            return
        raise AssertionError("a write was accepted")


async def main():
    conversation = Conversation()
    print("ready", flush=True)
    while step := (await asyncio.to_thread(sys.stdin.readline)).strip():
        await getattr(conversation, step.replace("-", "_"))()
        print("ok", step, flush=True)


asyncio.run(main())
