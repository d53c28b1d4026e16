"""A plugin for pytest, with which all clients of kazoo's own tests use TLS.

The suite's servers have a secure port already, but only a few of its tests connect there.
"""

import atexit
import shutil
import tempfile
from pathlib import Path

from kazoo.client import KazooClient
from kazoo.testing import harness

directory = Path(tempfile.mkdtemp())
atexit.register(shutil.rmtree, directory)
create_client = KazooClient.__init__


def create_secure_client(client, hosts="127.0.0.1:2181", *arguments, **options):
    cluster = harness.CLUSTER
    if cluster is None or options.get("use_ssl") or not isinstance(hosts, str):
        return create_client(client, hosts, *arguments, **options)

    secure_hosts = hosts
    for server in cluster:
        plain_port, secure_port = f":{server.client_port}", f":{server.secure_client_port}"
        secure_hosts = secure_hosts.replace(plain_port, secure_port)

    # Some tests give a client addresses at which there is no server.
    if secure_hosts != hosts:
        options.update(use_ssl=True, **certificate_files(cluster))
    return create_client(client, secure_hosts, *arguments, **options)


def certificate_files(cluster):
    """Writes the cluster's certificates for clients, and returns kazoo's options for them."""
    contents = cluster.get_ssl_client_configuration()
    options = {}
    for option, name in [("keyfile", "client_key"), ("certfile", "client_cert"), ("ca", "ca_cert")]:
        file = directory / name
        file.write_bytes(contents[name])
        options[option] = str(file)
    return options


KazooClient.__init__ = create_secure_client
