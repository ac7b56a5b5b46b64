// Compares Kubernetes on Tepui with the same Kubernetes on etcd. Each has three machines in network namespaces without a
// route out. Needs root. See docs/reference/performance.md.
import { symlink } from "node:fs/promises";
import { basename, join } from "node:path";
import { parseArgs } from "node:util";
import { PODS_PER_NODE_MAX } from "../../src/frameworks/kubernetes/network/labels.ts";
import { startKubernetesSite } from "../../test/kubernetes/cluster.ts";
import { createSite } from "../../test/machines/site.ts";
import { ensureKubernetes, ensurePrograms } from "../../test/support/programs.ts";
import { createCleanup } from "../raft-vs-etcd/cleanup.ts";
import { startEtcdSide } from "./etcd-side.ts";
import {
  measureBurst,
  measureIdle,
  measureStart,
  measureWrites,
  reportCreate,
  type Sizes,
} from "./measurements.ts";
import { removePlainNodeCgroups } from "./plain-node/start.ts";
import { NODES, runClient } from "./side.ts";
import { startTepuiSide } from "./tepui-side.ts";

const USAGE = `Usage: npm run bench:kubernetes -- [options]

Runs Kubernetes with ${NODES} nodes on Tepui, and beside it on three etcd members, and prints medians and ranges. Needs root.

  --only NAMES      some of these, separated by commas (default: all)
                      create  the time until a new cluster's first pod runs
                      idle    the log growth of an idle cluster
                      start   the time until one pod is bound, and until it runs
                      writes  API writes a second
                      burst   pods bound a second
  --rounds N        rounds per side, alternating (default 3)
  --idle-seconds N  length of the idle sample (default 30); 300 includes the kubelets' status reports
  --pods N          pods per round of "start" (default 6)
  --seconds N       length of a round of "writes" (default 2)
  --burst N         pods per round of "burst" (default 200)`;

/** In this order: the idle sample needs a cluster that has been quiet, and the burst leaves the kubelets paused. */
const MEASUREMENTS = {
  create: reportCreate,
  idle: measureIdle,
  start: measureStart,
  writes: measureWrites,
  burst: measureBurst,
};
/** Each node has one other pod. */
const BURST_MAX = NODES * (PODS_PER_NODE_MAX - 1);

const { values } = parseArgs({
  options: {
    only: { type: "string", default: Object.keys(MEASUREMENTS).join(",") },
    rounds: { type: "string", default: "3" },
    "idle-seconds": { type: "string", default: "30" },
    pods: { type: "string", default: "6" },
    seconds: { type: "string", default: "2" },
    burst: { type: "string", default: "200" },
    help: { type: "boolean", short: "h" },
  },
});
if (values.help === true) {
  console.log(USAGE);
  process.exit(0);
}

function refuse(message: string): never {
  console.error(message);
  process.exit(2);
}

function option(name: keyof Sizes): number {
  const value = Number(values[name]);
  return Number.isInteger(value) && value > 0 ? value : refuse(`--${name} must be a positive integer`);
}

const sizes: Sizes = {
  ...{ rounds: option("rounds"), "idle-seconds": option("idle-seconds") },
  ...{ pods: option("pods"), seconds: option("seconds"), burst: option("burst") },
};
for (const name of ["pods", "burst"] as const)
  if (sizes[name] > BURST_MAX) refuse(`--${name} must be at most ${BURST_MAX}`);
const only = values.only.split(",").map((name) => name.trim().toLowerCase());
for (const name of only)
  if (!Object.hasOwn(MEASUREMENTS, name))
    refuse(`--only takes ${Object.keys(MEASUREMENTS).join(", ")}, not "${name}"`);

await ensurePrograms([
  ...(["containerd", "runc", "busybox", "docker-registry", "curl", "etcd"] as const),
  ...(["ip", "nft", "conntrack", "iptables", "/usr/lib/cni/bridge"] as const),
]);
const programs = await ensureKubernetes();
const cleanup = createCleanup();
for (const signal of ["SIGINT", "SIGTERM"] as const)
  process.once(signal, () => void cleanup.run().then(() => process.exit(1)));
try {
  console.error("Starting Tepui and its Kubernetes");
  const tepuiSite = await startKubernetesSite({ agents: NODES });
  cleanup.add(() => tepuiSite.destroy());
  const tepui = await startTepuiSide(tepuiSite);
  console.error("Starting etcd and its Kubernetes");
  const etcdSite = await createSite("etcd", tepuiSite.servers.length);
  cleanup.add(() => etcdSite.destroy().then(() => removePlainNodeCgroups(etcdSite)));
  for (const path of programs) await symlink(path, join(etcdSite.directory, "bin", basename(path)));
  const etcd = await startEtcdSide(etcdSite);
  console.error("Waiting for the other nodes");
  for (let node = 1; node < NODES; node++)
    await Promise.all(
      [tepui, etcd].map(({ site, endpoint }) => runClient(site, endpoint, { kind: "occupy-node" })),
    );
  for (const [name, measure] of Object.entries(MEASUREMENTS))
    try {
      if (only.includes(name)) await measure({ tepui, etcd }, sizes);
    } catch (error) {
      console.error(`The measurement "${name}" failed:`, error);
      process.exitCode = 1;
    }
} finally {
  await cleanup.run();
}
