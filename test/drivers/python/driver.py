"""The driver of redis-py: see ../matrix.test.ts."""
import itertools
import sys
import time

import redis

client = redis.RedisCluster(host="127.0.0.1", port=int(sys.argv[1]), decode_responses=True)


def one_round(value):
    for n in range(20):
        client.set(f"{{{n}}}python", value)
        if client.get(f"{{{n}}}python") != value:
            return "wrong"
    return "ok"


for number in itertools.count():
    try:
        print(one_round(str(number)), flush=True)
    except (redis.RedisError, redis.exceptions.RedisClusterException) as error:
        print("error", error, flush=True)
    time.sleep(0.01)
