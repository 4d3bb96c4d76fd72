"""The scenario with kinesalite, which implements the API of Kinesis."""

import itertools
import os

import boto3
import rig
from rig import PORT, Rig, check, wait_for

NAME = "clicks"


def resharding(r: Rig) -> None:
    rig.servers.callback(rig.server, "kinesis", "stop", "kinesis", PORT + 20)
    rig.server("kinesis", "start", "kinesis", PORT + 20)
    login = {"AWS_ACCESS_KEY_ID": "test", "AWS_SECRET_ACCESS_KEY": "test", "AWS_DEFAULT_REGION": "us-east-1"}
    for env in (os.environ, r.env):
        env.update(login, AWS_ENDPOINT_URL_KINESIS=f"http://127.0.0.1:{PORT + 20}")
    client, keys = boto3.client("kinesis"), itertools.count()

    def active() -> bool:
        return bool(client.describe_stream(StreamName=NAME)["StreamDescription"]["StreamStatus"] == "ACTIVE")

    def send(count: int) -> None:
        wait_for("active stream", active)
        rows = [{"Data": row, "PartitionKey": str(next(keys))} for row in rig.libsvm(count)]
        for i in range(0, count, 500):
            if client.put_records(StreamName=NAME, Records=rows[i : i + 500])["FailedRecordCount"]:
                raise RuntimeError("records were rejected")

    def shard(number: int) -> str:
        return f"shardId-{number:012d}"

    source = {"path": f"kinesis://{NAME}", "format": "libsvm"}
    client.create_stream(StreamName=NAME, ShardCount=2)
    send(4000)
    r.submit(r.job_file("follow", source, "forever"))
    r.learned(4000, "two shards")
    client.split_shard(StreamName=NAME, ShardToSplit=shard(0), NewStartingHashKey=str(2**126))
    send(3000)
    r.learned(7000, "a shard is split")
    client.merge_shards(StreamName=NAME, ShardToMerge=shard(3), AdjacentShardToMerge=shard(1))
    send(3000)
    r.learned(10_000, "two shards are merged")
    first, second = r.train("first", source), r.train("second", source)
    check(first.get("rows") == 10_000, f"until: now reads parents and children: {first.get('rows') or first} rows")
    check(first.get("model_sha256", "") == second.get("model_sha256"), "a second run has the same bits")
    send(500)
    check(r.train("first", source).get("stream", {}).get("new_rows") == 500, "a later run learns only the new rows")
