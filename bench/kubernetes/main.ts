// Compares Kubernetes on Tepui with the same Kubernetes on etcd. Each has three machines in network namespaces without a
// route out. Needs root. See docs/reference/performance.md.
import { symlink } from "node:fs/promises";
import { basename, join } from "node:path";
import { PODS_PER_NODE_MAX } from "../../src/frameworks/kubernetes/network/labels.ts";
import { startKubernetesSite } from "../../test/kubernetes/cluster.ts";
import { createSite } from "../../test/machines/site.ts";
import { ensureKubernetes, ensurePrograms } from "../../test/support/programs.ts";
import { createCleanup } from "../raft-vs-etcd/cleanup.ts";
import { parseOptions, report, selectParts } from "../suite/benchmark.ts";
import { startEtcdSide } from "./etcd-side.ts";
import {
  measureBurst,
  measureCreate,
  measureIdle,
  measureStart,
  measureWrites,
  type Result,
} from "./measurements.ts";
import { removePlainNodeCgroups } from "./plain-node/start.ts";
import { NODES, runClient } from "./side.ts";
import { startTepuiSide } from "./tepui-side.ts";

/** In this order: the idle sample needs a cluster that has been quiet, and the burst leaves the kubelets paused. */
const MEASUREMENTS = {
  create: measureCreate,
  idle: measureIdle,
  start: measureStart,
  writes: measureWrites,
  burst: measureBurst,
};
/** Each node has one other pod. */
const BURST_MAX = NODES * (PODS_PER_NODE_MAX - 1);

const options = parseOptions("Runs Kubernetes on Tepui, and beside it on three etcd members. Needs root.", {
  only: ["create,start,writes,burst", `some of ${Object.keys(MEASUREMENTS).join(", ")}, separated by commas`],
  rounds: [1, "rounds per side, alternating"],
  idleSeconds: [300, "length of the sample of an idle cluster's log growth"],
  pods: [10, "pods per round of 'start'"],
  seconds: [2, "length of a round of 'writes'"],
  burst: [200, "pods per round of 'burst'"],
});
const parts = selectParts(options.only, Object.keys(MEASUREMENTS));
for (const name of ["pods", "burst"] as const)
  if (options[name] > BURST_MAX) {
    console.error(`--${name} must be at most ${BURST_MAX}`);
    process.exit(1);
  }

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
  const results: Result[] = [];
  for (const [name, measure] of Object.entries(MEASUREMENTS))
    try {
      if (parts.has(name)) results.push(...(await measure({ tepui, etcd }, options)));
    } catch (error) {
      console.error(`The measurement "${name}" failed:`, error);
      process.exitCode = 1;
    }
  report({
    id: "kubernetes",
    columns: ["Measurement", "etcd", "Tepui"],
    rows: results.map(({ row }) => row),
    targets: results.flatMap(({ target }) => target ?? []),
  });
} finally {
  await cleanup.run();
}
