// Gives Kubernetes' control plane the nodes and the services of `bench scale`. See docs/reference/performance.md.
import { join } from "node:path";
import { createCleanup } from "../raft-vs-etcd/cleanup.ts";
import { type Totals, totalsTable } from "../scale/totals.ts";
import { runWithKubernetes } from "../services/kubernetes/peer.ts";
import { parseOptions, report } from "../suite/benchmark.ts";
import { reference } from "../suite/table.ts";

const { nodes } = parseOptions(
  "Measures the CPU time and memory of Kubernetes' control plane, with emulated nodes and pods.",
  { nodes: [400, "the number of emulated nodes"] },
);
if (!Number.isInteger(nodes) || nodes < 1) throw new Error("--nodes must be a positive integer");
const cleanup = createCleanup();
for (const signal of ["SIGINT", "SIGTERM"])
  process.once(signal, () => void cleanup.run().then(() => process.exit(1)));
const totals = await runWithKubernetes<Totals>(
  join(import.meta.dirname, "cluster", "main.ts"),
  nodes,
  cleanup,
);
report(totalsTable("scale-kubernetes", [totals], reference));
