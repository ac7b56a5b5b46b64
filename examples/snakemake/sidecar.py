#!/usr/bin/env python3
"""Polls all runs of a workflow with one command, and stops those that remain when Snakemake exits.

Snakemake does not cancel the jobs that it is submitting or checking at the moment of a Ctrl-C.
"""
import fcntl
import json
import os
import signal
import subprocess
import tempfile
from pathlib import Path

POLL_SECONDS = 2


def unfinished(directory):
    sizes = {file.name: file.stat().st_size for file in (directory / "runs").iterdir()}
    return [run for run in {*sizes, *(directory / "submitted").read_text().split()} if not sizes.get(run)]


def tepui_job(*args):
    return subprocess.run(["tepui", "job", *args], stdout=subprocess.PIPE, start_new_session=True).stdout


def poll(directory):
    ids = unfinished(directory)
    output = ids and tepui_job("show", "--json", *ids)
    # There is no output while the cluster is unreachable, and the runs then count as running.
    if not output:
        return
    outcomes = {run["id"]: run["outcome"] for run in json.loads(output)}
    for run in ids:
        outcome = outcomes.get(run, "deleted")
        if outcome is not None:
            (directory / "runs" / run).write_text("success\n" if outcome == "succeeded" else "failed\n")


def stop_remaining(directory):
    with (directory / "submitted").open("a") as submitted:
        fcntl.flock(submitted, fcntl.LOCK_EX)
        if ids := unfinished(directory):
            tepui_job("stop", "--detach", *ids)


signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGINT, signal.SIGTERM])
with tempfile.TemporaryDirectory(prefix="tepui-snakemake-") as name:
    state, snakemake = Path(name), os.getppid()
    (state / "runs").mkdir()
    (state / "submitted").touch()
    print(state, flush=True)
    # If Snakemake is killed, the runs continue, so that it can resume them.
    while os.getppid() == snakemake:
        if signal.sigtimedwait([signal.SIGTERM], POLL_SECONDS):
            stop_remaining(state)
            break
        poll(state)
