"""Adds to a set, and reads it, at the primary that the sentinels name."""
import valkey
import history

sentinels = valkey.Sentinel([(name, 26379) for name in ["s1", "s2", "s3"]], socket_timeout=0.5)
primary = sentinels.master_for("main")

def read(_):
    return sorted(map(int, primary.smembers("x")))

def add(_, value):
    primary.sadd("x", value)

history.run([None], valkey.ValkeyError, read=read, add=add)
