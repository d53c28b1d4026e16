"""One session over TLS with a SASL login. Usage: kazoo_secure.py PORT DIRECTORY PASSWORD"""

import sys

from kazoo.client import KazooClient
from kazoo.exceptions import AuthFailedError, ConnectionClosedError
from kazoo.security import make_acl

port, directory, password = sys.argv[1:]
zk = KazooClient(
    hosts=f"127.0.0.1:{port}",
    use_ssl=True,
    ca=f"{directory}/authority.pem",
    certfile=f"{directory}/ann.crt",
    keyfile=f"{directory}/ann.key",
    sasl_options={"mechanism": "DIGEST-MD5", "username": "bob", "password": password},
)
try:
    # start() reports a timeout if the refusal arrives before it has seen the connection.
    zk.start_async().wait(10)

    acls = [
        make_acl("ip", "127.0.0.1", all=True),
        make_acl("x509", "CN=ann,O=Org\\, Inc,C=US", all=True),
        make_acl("sasl", "bob", all=True),
    ]
    for acl in acls:
        zk.create(f"/kazoo-{acl.id.scheme}", b"x" * 100_000, acl=[acl])
        assert len(zk.get(f"/kazoo-{acl.id.scheme}")[0]) == 100_000
    print("ok", [acl.id.scheme for acl in acls])
except (AuthFailedError, ConnectionClosedError):
    print("refused")
finally:
    zk.stop()
    zk.close()
