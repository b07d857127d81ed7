"""The steps of drivers.rig.ts with PyMongo."""

import os

import pymongo

client = pymongo.MongoClient(os.environ["MONGODB_URL"])
orders = client.get_default_database()["python"]
print("version", pymongo.version)

orders.insert_one({"_id": "first", "total": 5})
print("read", orders.find_one({"total": {"$gt": 3}})["_id"])

with orders.watch() as changes, client.start_session() as session:
    session.with_transaction(lambda _: orders.insert_one({"_id": "transaction"}, session=session))
    print("change", changes.next()["documentKey"]["_id"])

    print("waiting", flush=True)
    input()
    orders.insert_one({"_id": "failover"})
    print("change", changes.next()["documentKey"]["_id"])
