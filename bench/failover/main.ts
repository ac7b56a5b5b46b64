// Measures what users notice when the leader's whole machine goes silent. See docs/reference/performance.md.
import "./use-bundle.ts";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { startKubernetesSite } from "../../test/kubernetes/cluster.ts";
import { createCleanup } from "../raft-vs-etcd/cleanup.ts";
import { etcdName } from "../raft-vs-etcd/etcd-cluster.ts";
import { parseOptions, report, selectParts } from "../suite/benchmark.ts";
import {
  createUser,
  dockerClient,
  jobClient,
  kubernetesClient,
  serviceClient,
  storeClient,
  type User,
} from "./clients.ts";
import { etcdClient } from "./etcd.ts";
import type { Client, Times } from "./probes.ts";
import { FAULTS, PLACEMENTS, type Round, Rounds } from "./rounds.ts";
import { storeTable, workloadsTable } from "./tables.ts";

const PARTS = ["store", "etcd", "service", "job", "docker", "kubernetes"] as const;
/** Above the targets, so that a request at the limit misses them. */
const LIMIT_SECONDS_MIN = 13;

const options = parseOptions("Silences the leader's machine, and times the requests of users. Needs root.", {
  rounds: [10, "rounds for each fault and each placement"],
  minutes: [12, "run fewer rounds if they take longer than this, including the setup"],
  only: ["", `clients to run, separated by commas: ${PARTS.join(", ")}`],
  faults: ["", `faults, separated by commas: ${FAULTS.join(", ")}`],
  placements: ["", `where the leader and the active services process are: ${PLACEMENTS.join(", ")}`],
  limit: [20, "seconds after which the machine returns, although a request is still waiting"],
  logs: ["", "a directory for the daemons' logs"],
});
const parts = selectParts(options.only, PARTS);
const placements = [...selectParts(options.placements, PLACEMENTS)];
const plans = [...selectParts(options.faults, FAULTS)].flatMap((fault) =>
  placements.map((placement) => ({ fault, placement })),
);
const cleanup = createCleanup();
const done: Round[] = [];

const START: Readonly<Record<(typeof PARTS)[number], (user: User) => Promise<Client>>> = {
  store: (user) => storeClient(user, cleanup),
  etcd: ({ site }) => etcdClient(site),
  service: serviceClient,
  job: jobClient,
  docker: dockerClient,
  kubernetes: kubernetesClient,
};

function describe(times: Times): string {
  const text = (seconds: number) => (Number.isFinite(seconds) ? seconds.toFixed(2) : `>${options.limit}`);
  return Object.entries(times)
    .map(([probe, seconds]) => `${probe} ${text(seconds)}`)
    .join(", ");
}

async function measure(): Promise<void> {
  const site = await startKubernetesSite();
  cleanup.add(() => {
    if (options.logs !== "")
      for (const [name, { log }] of site.units)
        writeFileSync(join(options.logs, `${name.replace("/", ".")}.log`), log());
    return site.destroy();
  });
  const user = await createUser(site);
  const clients = await Promise.all([...parts].map((part) => START[part](user)));
  const rounds = new Rounds(site, clients, 1_000 * options.limit);
  for (let i = 0; i < options.rounds && performance.now() < 60_000 * options.minutes; i++)
    for (const plan of plans) {
      console.error(
        `round ${done.length + 1} of ${options.rounds * plans.length}: ${plan.fault}, ${plan.placement}`,
      );
      const round = await rounds.run(plan);
      console.error(
        `    before, in seconds: ${describe(round.healthy)}\n    during: ${describe(round.times)}`,
      );
      done.push(round);
    }
}

if (options.limit < LIMIT_SECONDS_MIN) throw new Error(`--limit must be at least ${LIMIT_SECONDS_MIN}`);
if (options.logs !== "") mkdirSync(options.logs, { recursive: true });
const interrupted = new Promise<never>((_, reject) => {
  for (const event of ["SIGINT", "SIGTERM", "uncaughtException"]) process.on(event, reject);
});
try {
  await Promise.race([measure(), interrupted]).finally(cleanup.run);
} catch (error) {
  console.error(error);
  process.exitCode = 1;
}
const results = {
  rounds: done,
  limitSeconds: options.limit,
  peer: parts.has("etcd") ? await etcdName() : "",
};
for (const table of [storeTable(results), workloadsTable(results)]) if (table.rows.length > 0) report(table);
process.exit();
