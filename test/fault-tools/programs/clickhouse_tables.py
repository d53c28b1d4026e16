"""Lets ClickHouse's engine fill and drop tables, until it is stopped. It checks nothing itself.

Usage: clickhouse_tables.py NEW_DIRECTORY
"""

import itertools
import os
import pathlib
import sys
import time

from chdb import session

home = pathlib.Path(sys.argv[1])
home.mkdir()
addresses = [address.split(":") for address in os.environ["ZOOKEEPER_CONNECT"].split(",")]
nodes = "".join(f"<node><host>{host}</host><port>{port}</port></node>" for host, port in addresses)
(home / "config.xml").write_text(
    f"""<clickhouse>
      <zookeeper>{nodes}<operation_timeout_ms>2000</operation_timeout_ms></zookeeper>
      <keeper_map_path_prefix>/keeper_map</keeper_map_path_prefix>
    </clickhouse>"""
)

engine = session.Session(f"{home / 'data'}?config-file={home / 'config.xml'}")
engine.query("CREATE DATABASE d")
print("ClickHouse is at work", flush=True)

for n in itertools.count():
    for sql in [
        f"CREATE TABLE d.m{n} (k UInt64, v String) ENGINE = KeeperMap('/m{n}') PRIMARY KEY k",
        f"INSERT INTO d.m{n} SELECT number, 'v' FROM numbers(20)",
        f"ALTER TABLE d.m{n} UPDATE v = 'w' WHERE k < 5",
        f"SELECT count() FROM d.m{n}",
        f"DROP TABLE d.m{n} SYNC",
        f"CREATE TABLE d.r{n} (k UInt64) ENGINE = ReplicatedMergeTree('/r/{n}', 'one') ORDER BY k",
        "SELECT total_replicas FROM system.replicas",
        f"DROP TABLE d.r{n} SYNC",
    ]:
        try:
            engine.query(sql)
        except RuntimeError:
            # Errors are normal under faults, and the history has them.
            pass
        time.sleep(0.05)
