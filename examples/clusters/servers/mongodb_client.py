"""Adds to a counter, and reads it. With the argument `setup`, it creates the replica set and the counter."""

import sys

import history
from pymongo import MongoClient
from pymongo.errors import PyMongoError

URL = "mongodb://m1,m2,m3/?replicaSet=rs"

if sys.argv[1:] == ["setup"]:
    members = [{"_id": number, "host": f"m{number}"} for number in (1, 2, 3)]
    MongoClient("m1", directConnection=True).admin.command("replSetInitiate", {"_id": "rs", "members": members})
    MongoClient(URL).test.counter.insert_one({"_id": 1, "n": 0})
else:
    counter = MongoClient(URL, timeoutMS=3000, readConcernLevel="linearizable").test.counter
    history.run(
        ["rs"],
        PyMongoError,
        read=lambda server: counter.find_one({"_id": 1})["n"],
        add=lambda server, amount: counter.update_one({"_id": 1}, {"$inc": {"n": amount}}),
    )
