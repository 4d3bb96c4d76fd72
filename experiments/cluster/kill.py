"""Kills a trainer's container during a job, and compares the model's hash with that of the job in one process."""

import time

from harness import CLUSTER, Cluster, Job, embedded, expect, main, say

JOB, EPOCHS, VICTIM = CLUSTER + "/job.yaml", "run.epochs=300", "trainer-2"


def wait_for_share(job: Job, share: float) -> None:
    """Waits until the job has done a share of its rounds."""
    job.training()
    while (latest := job.samples[-1])["round"] < share * latest["rounds"]:
        expect(job.running(), "the job has ended too early: " + job.said())
        time.sleep(0.05)


def experiment() -> None:
    alone = embedded(JOB, EPOCHS)["model_sha256"]
    say("starting a coordinator, two parameter servers and four trainers")
    cluster = Cluster()
    cluster.up("coordinator", "ps-1", "ps-2", "trainer-1", "trainer-2", "trainer-3", "trainer-4")
    container = cluster.container(VICTIM)
    job = Job(cluster, JOB, "kill", EPOCHS)
    wait_for_share(job, 0.2)
    cluster.docker("kill", container)
    say(f"killed {VICTIM} at about round {job.samples[-1]['round']} of {job.samples[-1]['rounds']}")
    disturbed = job.end(within=240)["model_sha256"]
    failures = [event["message"] for event in job.events() if event["kind"] == "failure"]
    expect(any(VICTIM in message for message in failures), f"the job has not lost {VICTIM}: {failures}")
    say(f"one process:          {alone}")
    say(f"cluster, with a kill: {disturbed}")
    expect(disturbed == alone, "the hashes differ")


main(experiment)
