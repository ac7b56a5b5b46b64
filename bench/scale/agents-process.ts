// Hosts the emulated agents. Each has its own certificate from the cluster's CA, and its own TCP connection.
import { readFileSync } from "node:fs";
import { issueCertificate } from "../../src/http/ca.ts";
import { assertDefined } from "../../src/kernel/assert.ts";
import { startFleet } from "../fleet/agents.ts";
import { now } from "../fleet/progress.ts";
import { ScaleAgent } from "./agent.ts";
import { CountingDialer } from "./counting-dialer.ts";
import { serve } from "./remote.ts";
import { TableFollower, TableVersions } from "./table-follower.ts";
import { BATCH_TASK_MS } from "./workload.ts";

const versions = new TableVersions();
const dialers: CountingDialer[] = [];
let agents: ScaleAgent[] = [];
let batchTimer: NodeJS.Timeout | undefined;
let finished = 0;
/** When each workload first had a running task. */
const runningAt = new Map<string, number>();

function onRunning(path: string): void {
  if (!runningAt.has(path)) runningAt.set(path, now());
}

function total(count: keyof ScaleAgent["counts"]): number {
  return agents.reduce((sum, { counts }) => sum + counts[count], 0);
}

const functions = {
  async issueCertificates(authority: string, count: number) {
    const ca = {
      cert: readFileSync(`${authority}/ca.pem`, "utf8"),
      key: readFileSync(`${authority}/ca.key`, "utf8"),
    };
    while (dialers.length < count) {
      const subject = { name: `agent:bench-${dialers.length}`, role: "agent", hosts: [] } as const;
      dialers.push(new CountingDialer({ ca: ca.cert, ...(await issueCertificate(ca, subject, Date.now())) }));
    }
  },
  async register(masters: readonly string[]) {
    const create = (number: number, rotated: readonly string[]) => {
      const agent = new ScaleAgent(
        number,
        rotated,
        assertDefined(dialers[number], "a dialer"),
        new TableFollower(versions),
        onRunning,
      );
      agents.push(agent);
      return agent;
    };
    await startFleet(masters, dialers.length, { launched: 0, running: 0 }, { create });
  },
  joinNetwork() {
    for (const agent of agents) agent.joinNetwork();
  },
  /** While they do not finish, the network's table changes only by what a phase does. */
  letBatchTasksFinish(finishes: boolean) {
    clearInterval(batchTimer);
    if (finishes)
      batchTimer = setInterval(
        () => agents[finished++ % agents.length]?.finishBatchTask(),
        BATCH_TASK_MS / agents.length,
      );
  },
  /** Whether all agents have the same table, and the entries that they received result in it. */
  haveOneTable() {
    const [digest = "", ...others] = new Set(agents.map(({ table }) => table.digest));
    return others.length === 0 && versions.treeAt(digest).digest() === digest;
  },
  loseZone() {
    for (const agent of agents) if (agent.zone === 0) agent.stop();
    agents = agents.filter(({ zone }) => zone !== 0);
  },
  status: () => ({
    registrations: total("registrations"),
    joined: total("joined"),
    healthy: total("healthy"),
    started: total("started"),
    batch: total("batch"),
    launchesAndEnds: total("launchesAndEnds"),
    bytes: dialers.reduce((sum, { counts }) => sum + counts.bytes, 0),
    networkBytes: dialers.reduce((sum, { counts }) => sum + counts.networkBytes, 0),
  }),
  registrationTimes: () => agents.map(({ registeredAt }) => registeredAt),
  networkBytes: () => agents.map(({ dialer }) => dialer.counts.networkBytes),
  runningAt: (path: string) => runningAt.get(path),
  backends: () =>
    agents.flatMap(({ containers }) =>
      [...containers.values()].flatMap(({ isHealthy, address }) => (isHealthy ? [address] : [])),
    ),
};

export type AgentFunctions = typeof functions;
serve(functions);
