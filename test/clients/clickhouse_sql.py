"""Runs ClickHouse's engine. Each line of the input is a query, and gets one line of JSON.

Usage: clickhouse_sql.py DATA_DIRECTORY CONFIG_FILE
"""

import json
import sys

from chdb import session

engine = session.Session(f"{sys.argv[1]}?config-file={sys.argv[2]}")

for query in sys.stdin:
    try:
        answer = str(engine.query(query, "TSV")).strip()
    except RuntimeError as error:
        answer = f"failed: {error}"
    print("answer", json.dumps(answer), flush=True)
