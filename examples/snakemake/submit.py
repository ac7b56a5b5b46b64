#!/usr/bin/env python3
"""Submits a Snakemake job script, and prints the id of its run."""
import fcntl
import json
import os
import re
import shlex
import subprocess
import sys
from pathlib import Path

FLAGS = {"mem_mb": "--mem={}", "runtime": "--time-limit={}m", "gpu": "--gpus={}"}


def command_for(script):
    job = json.loads(re.search(r"^# properties = (.*)$", Path(script).read_text(), re.M)[1])
    resources = job["resources"]
    name = re.sub(r"[^A-Za-z0-9_-]", "-", job.get("rule") or job["groupid"])
    return [
        *["tepui", "job", "submit", f"--name=snakemake-{name}", f"--cpus={job['threads'] or 1}"],
        *[flag.format(resources[key]) for key, flag in FLAGS.items() if resources.get(key)],
        *[f"--env={key}={os.environ[key]}" for key in ("PATH", "HOME") if key in os.environ],
        *shlex.split(resources.get("tepui_flags", "")),
        *["--", "/bin/sh", script],
    ]


# The command outlives a Ctrl-C, writes the id to the sidecar's list itself, and holds the lock until then.
# The sidecar therefore also stops a run that was being submitted at that moment.
submitted = Path(os.environ["SNAKEMAKE_CLUSTER_SIDECAR_VARS"], "submitted")
with submitted.open("a") as ids:
    fcntl.flock(ids, fcntl.LOCK_EX)
    code = subprocess.Popen(command_for(sys.argv[-1]), stdout=ids, start_new_session=True).wait()
    if code != 0:
        sys.exit(code)
    print(submitted.read_text().split()[-1])
