"""Logs in with Kerberos and prints the identity. Usage: kazoo_kerberos.py PORT NODE ID"""

import sys

from kazoo.client import KazooClient
from kazoo.security import make_acl

port, path, identity = sys.argv[1:]
zk = KazooClient(hosts=f"127.0.0.1:{port}", sasl_options={"mechanism": "GSSAPI"})
try:
    zk.start(timeout=20)
    zk.create(path, b"own", acl=[make_acl("sasl", identity, all=True)])
    print(zk.get(path)[0].decode())
finally:
    zk.stop()
    zk.close()
