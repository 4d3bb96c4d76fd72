"""Runs the scenarios of README.md. run.sh starts it."""

import contextlib
import signal
import sys

import delta_table
import kafka_topic
import kinesis_stream
import one_pass
import rig

SCENARIOS = {
    "formats": kafka_topic.formats,
    "secure": kafka_topic.secure,
    "kills": kafka_topic.kills,
    "speed": kafka_topic.speed,
    "brokers": kafka_topic.brokers,
    "kinesis": kinesis_stream.resharding,
    "delta": delta_table.spark_query,
    "onepass": one_pass.losses,
}


def main() -> None:
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    names = sys.argv[1:] or list(SCENARIOS)
    if unknown := set(names) - set(SCENARIOS):
        sys.exit(f"unknown scenario {unknown.pop()}: use {', '.join(SCENARIOS)}")
    with rig.servers:
        for name in names:
            print(f"\n{name}")
            with contextlib.closing(rig.Rig(name)) as r:
                SCENARIOS[name](r)
    sys.exit(1 if rig.failures else 0)


if __name__ == "__main__":
    main()
