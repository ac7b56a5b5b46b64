// Runs many real agents in one process with a fake runtime, in which a task lasts for the duration of its `sleep`
// command. Notifies the parent when all have registered.

import { createAgent } from "../../src/agents/agent.ts";
import type { ContainerExit, Runtime } from "../../src/agents/runtime.ts";
import { createUpgradeDialer } from "../../src/host/net/upgrade-dialer.ts";
import { nodeClock } from "../../src/host/node/clock.ts";
import { nodeRandom } from "../../src/host/node/random.ts";
import type { ContainerId } from "../../src/kernel/ids.ts";
import { silentLogger } from "../../src/kernel/ports.ts";
import { agentStubs } from "../../src/testkit/virtual/agent-stubs.ts";
import { SimDisk } from "../../src/testkit/virtual/sim-disk.ts";
import type { IdleAgentsPlan } from "./plan.ts";

const SHORT_MS = 20;
const POLL_MS = 200;
const SIGNALS = { SIGTERM: 15, SIGKILL: 9 } as const;

const plan = JSON.parse(process.argv[2] ?? "") as IdleAgentsPlan;
process.on("disconnect", () => process.exit());

function idleRuntime(): Runtime {
  const running = new Map<ContainerId, NodeJS.Timeout | null>();
  let onExit: (exit: ContainerExit) => void = () => undefined;
  const end = (id: ContainerId, waitStatus: number): void => {
    clearTimeout(running.get(id) ?? undefined);
    if (running.delete(id)) onExit({ id, waitStatus, outOfMemory: false });
  };
  return {
    name: "process",
    async start(handler) {
      onExit = handler;
    },
    async launch({ id, argv }) {
      const seconds = /sleep (\d+)/.exec(argv.join(" "))?.[1];
      const lasts = seconds !== undefined && Number(seconds) > 3_600;
      const ms = seconds === undefined ? SHORT_MS : Number(seconds) * 1_000;
      running.set(id, lasts ? null : setTimeout(() => end(id, 0), ms));
      return { id, pid: process.pid };
    },
    recover: async (id) => (running.has(id) ? { id, pid: process.pid } : "gone"),
    inspect: async (id) => (running.has(id) ? "running" : "ended"),
    signal: async (id, signal) => end(id, SIGNALS[signal]),
    remove: async () => undefined,
    list: async () => [...running.keys()],
    stop: async () => undefined,
  };
}

const scalar = (name: string, value: number) => ({ name, type: "SCALAR" as const, scalar: { value } });

const agents = Array.from({ length: plan.agents }, (_, i) =>
  createAgent({
    clock: nodeClock,
    random: nodeRandom(),
    network: createUpgradeDialer(),
    disk: new SimDisk({ random: nodeRandom(), clock: nodeClock }).mount(),
    runtime: idleRuntime(),
    sandboxes: {
      create: async (path) => `/nowhere/${path}`,
      absolute: (path) => `/nowhere/${path}`,
      remove: async () => undefined,
    },
    ...agentStubs,
    volumes: { absolute: (path) => path, create: async () => undefined, remove: async () => undefined },
    logger: silentLogger,
    masters: plan.masters,
    version: "idle",
    settings: {
      info: {
        hostname: `idle-${i}`,
        port: 5051,
        resources: [scalar("cpus", plan.cpus), scalar("mem", plan.cpus * 100)],
      },
      ip: "127.0.0.1",
      port: 5051,
      sandboxMount: "/mnt/mesos/sandbox",
    },
    onExit: ({ reason }) => {
      process.stderr.write(`idle-${i} stopped: ${reason}\n`);
      process.exit(1);
    },
  }),
);
await Promise.all(agents.map((agent) => agent.start()));
const look = setInterval(() => {
  if (!agents.every((agent) => agent.status().link.registered)) return;
  clearInterval(look);
  process.send?.("registered");
}, POLL_MS);
