// Finding a container's cgroups from /proc/<pid>/cgroup. The runtime test suite covers the measurements.
import { expect, test } from "vitest";
import { parseCgroupMounts } from "../../../../src/agents/runtimes/cgroups/mounts.ts";
import { cgroupsIn } from "../../../../src/agents/runtimes/cgroups/statistics.ts";

const V1_MOUNTS = parseCgroupMounts(`
25 24 0:22 / /sys/fs/cgroup/cpu,cpuacct rw - cgroup cgroup rw,cpu,cpuacct
26 24 0:23 / /sys/fs/cgroup/memory rw - cgroup cgroup rw,memory
27 24 0:24 / /sys/fs/cgroup/pids rw - cgroup cgroup rw,pids`);
const UNIFIED = parseCgroupMounts("25 24 0:22 / /sys/fs/cgroup rw - cgroup2 cgroup2 rw");

test("finds a directory for each v1 controller and ignores the agent's own cgroups", () => {
  const text = "4:pids:/agent.service\n3:memory:/tepui/k/c1\n2:cpu,cpuacct:/tepui/k/c1\n";
  expect([...cgroupsIn(text, V1_MOUNTS, "c1")]).toEqual([
    ["memory", "/sys/fs/cgroup/memory/tepui/k/c1"],
    ["cpu", "/sys/fs/cgroup/cpu,cpuacct/tepui/k/c1"],
    ["cpuacct", "/sys/fs/cgroup/cpu,cpuacct/tepui/k/c1"],
  ]);
});

test("finds a container below a systemd unit, and below the mount's root in a container", () => {
  const path = "/system.slice/tepui-agent.service/tepui/k/c1";
  expect([...cgroupsIn(`0::${path}\n`, UNIFIED, "c1")]).toEqual([["", `/sys/fs/cgroup${path}`]]);
  const mounts = parseCgroupMounts("26 24 0:23 /docker/d /sys/fs/cgroup/memory rw - cgroup cgroup rw,memory");
  expect([...cgroupsIn("4:memory:/docker/d/tepui/k/c1\n", mounts, "c1")]).toEqual([
    ["memory", "/sys/fs/cgroup/memory/tepui/k/c1"],
  ]);
});

test("finds a container under its pod and ignores cgroups that it created itself", () => {
  const text = "0::/tepui/k/pod/c1/inner/leaf\n";
  expect([...cgroupsIn(text, UNIFIED, "c1")]).toEqual([["", "/sys/fs/cgroup/tepui/k/pod/c1"]]);
  expect([...cgroupsIn(text, UNIFIED, "pod")]).toEqual([["", "/sys/fs/cgroup/tepui/k/pod"]]);
  expect([...cgroupsIn("0::/tepui/k/c10\n", UNIFIED, "c1")]).toEqual([]);
  expect([...cgroupsIn("0::/user.slice\n", UNIFIED, "c1")]).toEqual([]);
});
