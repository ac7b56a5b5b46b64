// Checks the order and the causes of OOM kills, the system's reserve and `cpu.idle` on cgroup v2. It drives the agent's
// runtimes directly, so it needs neither the package nor a cluster.
import assert from "node:assert/strict";
import { waitFor } from "./cluster.ts";
import type { Guest } from "./guest.ts";
import { FILES_DIR } from "./image.ts";

const UNIT = "systemd-run --quiet --collect -p Delegate=yes -p DelegateSubgroup=agent -p OOMPolicy=continue";
const OTHER_AGENT_MB = 100;

function runInUnit(guest: Guest, args: string): Promise<string> {
  const options = "--wait --pipe -p OOMScoreAdjust=-900 -p RuntimeMaxSec=300 -E TMPDIR=/var/tmp";
  return guest.run(`${UNIT} ${options} ${FILES_DIR}/node ${FILES_DIR}/memory.mjs ${args}`);
}

export function checkBoot(guest: Guest): Promise<string> {
  return waitFor("containerd", () =>
    guest.run(`test -e ${FILES_DIR}/node; systemctl is-active --quiet containerd; uname -r`),
  );
}

export async function checkProcesses(guest: Guest): Promise<void> {
  await runInUnit(guest, "process");
}

export async function checkContainers(guest: Guest): Promise<void> {
  await runInUnit(guest, `containerd ${FILES_DIR}/busybox.tar`);
}

export async function checkReserve(guest: Guest): Promise<void> {
  await guest.run(`${UNIT} --unit=other --service-type=exec sleep infinity
    cd /sys/fs/cgroup/system.slice/other.service
    mkdir tepui; echo +memory > cgroup.subtree_control; echo $$ > tepui/cgroup.procs
    fallocate --length ${OTHER_AGENT_MB}M /dev/shm/other`);
  const lowerByMb = Number(await runInUnit(guest, "reserve"));
  assert.ok(Math.abs(lowerByMb - OTHER_AGENT_MB) < 5, `the limit is lower by ${lowerByMb} MB`);
}
