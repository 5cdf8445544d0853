"""Reads and writes the data of the root znode."""
from kazoo.client import KazooClient
from kazoo.exceptions import KazooException
from kazoo.handlers.threading import KazooTimeoutError
import history

client = KazooClient("z1,z2,z3", timeout=3, connection_retry={"max_tries": -1, "max_delay": 1})
client.start_async()

def read(_):
    # A read is linearizable only after a write of the same session; `sync` does not ensure that.
    client.set_async("/zookeeper", b"").get(timeout=1)
    data, _ = client.get_async("/").get(timeout=1)
    return int(data) if data else None

def write(_, value):
    client.set_async("/", str(value).encode()).get(timeout=1)

history.run([None], (KazooException, KazooTimeoutError), read=read, write=write)
