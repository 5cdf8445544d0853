"""Ships the queued orders. It exits on any error, and is restarted."""

import sys
import time

from common import db

PACKING_SECONDS = 0.1

while True:
    if "early-ack" in sys.argv:
        if popped := db("BLPOP queue 1"):
            time.sleep(PACKING_SECONDS)
            db(f"RPUSH shipped {popped[1]}")
    elif order := db("BLMOVE queue queue LEFT LEFT 1"):
        time.sleep(PACKING_SECONDS)
        db(f"FCALL ship 0 {order}")
