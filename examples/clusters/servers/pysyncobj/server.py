"""A replicated counter. The arguments are this member, and then all members."""

import sys

from counter import serve
from pysyncobj import SyncObj, SyncObjConf
from pysyncobj.batteries import ReplCounter

me, *members = (f"{name}:4321" for name in sys.argv[1:])
members.remove(me)
total = ReplCounter()
replica = SyncObj(me, members, SyncObjConf(journalFile="journal", fullDumpFile="dump"), consumers=[total])
serve(lambda amount: total.add(amount, sync=True, timeout=2))
