// Measures the DNS server on a large cluster: its cost to the state machine thread, and how soon records appear. The
// master's state is synthetic; everything else is real. See docs/reference/performance.md.
import { createSocket } from "node:dgram";
import { monitorEventLoopDelay, performance } from "node:perf_hooks";
import { encode } from "dns-packet";
import { encodedTaskInfo } from "../../src/contract/codec/encoded.ts";
import { encodeStatus } from "../../src/contract/codec/encoded-status.ts";
import { startDns } from "../../src/host/dns/dns.ts";
import { silentLogger } from "../../src/kernel/ports.ts";
import type { Master } from "../../src/master/types.ts";
import type { Event } from "../../src/state/events.ts";
import { createClusterState } from "../../src/state/initial-state.ts";
import type { Task } from "../../src/state/model.ts";
import { parseOptions, report } from "../suite/benchmark.ts";
import { cost, rate } from "../suite/table.ts";

const options = parseOptions("Measures the DNS server's cost to a master, and its query rate.", {
  agents: [10_000, "agents"],
  tasks: [20, "tasks per agent"],
  changes: [20_000, "tasks to kill"],
  seconds: [2, "duration of the queries"],
});
const PORT = 20_053;
/** Instances per service. */
const INSTANCES = 10;

interface FakeMaster {
  readonly master: Master;
  readonly tasks: readonly Task[];
  emit(event: Event): void;
}

/** A fake with only the parts of a master that the DNS server reads. */
function fakeMaster(): FakeMaster {
  const agents = new Map<string, object>();
  const tasks = new Map<string, Task>();
  for (let a = 0; a < options.agents; a++) {
    const id = `bench-S${a}`;
    const ip = `10.${a >> 16}.${(a >> 8) & 255}.${a & 255}`;
    agents.set(id, { spec: { ip, hostname: id, port: 5051 }, connection: { kind: "connected" } });
    for (let t = 0; t < options.tasks; t++) {
      const task = fakeTask(tasks.size, id, ip);
      tasks.set(task.id, task);
    }
  }
  const framework = { id: "bench-0000", spec: { name: "marathon", wire: {} }, tasks };
  const state = { ...createClusterState(), agents, frameworks: new Map([[framework.id, framework]]) };
  let emit: (event: Event) => void = () => undefined;
  const master = {
    state: () => state,
    status: () => ({ leader: "m1" }),
    members: () => [{ id: "m1", apiAddress: "127.0.0.1:5050" }],
    watch: (before: (event: Event) => void) => {
      emit = before;
      return () => undefined;
    },
  };
  return { master: master as unknown as Master, tasks: [...tasks.values()], emit: (event) => emit(event) };
}

function fakeTask(number: number, agentId: string, ip: string): Task {
  const id = `service_${number % (options.agents * 2)}.instance-${crypto.randomUUID()}._app.1`;
  const port = 31_000 + (number % 1_000);
  const info = encodedTaskInfo({
    name: `service-${Math.floor(number / INSTANCES)}`,
    task_id: { value: id },
    agent_id: { value: agentId },
    command: {
      value: "exec ./serve --port $PORT0",
      environment: { variables: [{ name: "PORT0", value: `${port}` }] },
    },
    resources: [
      { name: "cpus", type: "SCALAR", scalar: { value: 1 } },
      { name: "ports", type: "RANGES", ranges: { range: [{ begin: port, end: port }] } },
    ],
    discovery: {
      visibility: "FRAMEWORK",
      ports: { ports: [{ number: port, name: "http", protocol: "tcp" }] },
    },
  });
  const { bytes } = encodeStatus({
    task_id: { value: id },
    state: "TASK_RUNNING",
    container_status: { network_infos: [{ ip_addresses: [{ ip_address: ip }] }] },
  });
  const status = { state: "TASK_RUNNING", wire: bytes };
  const task = {
    id,
    agentId,
    wire: info,
    state: "TASK_RUNNING",
    kill: null,
    unacknowledged: null,
    statuses: [status],
  };
  return task as unknown as Task;
}

/** Returns this thread's busy time and longest event-loop delay during the work. */
async function measured(work: () => Promise<void>): Promise<{ busyMs: number; longestMs: number }> {
  const delay = monitorEventLoopDelay({ resolution: 1 });
  delay.enable();
  const before = performance.eventLoopUtilization();
  await work();
  delay.disable();
  return { busyMs: performance.eventLoopUtilization(before).active, longestMs: delay.max / 1e6 };
}

function encodeQuery(name: string): Buffer {
  return encode({ type: "query", id: 1, flags: 256, questions: [{ type: "A", name }] });
}

/** Retries until the name resolves. */
async function untilResolved(name: string): Promise<void> {
  while (!(await resolves(encodeQuery(name)))) await new Promise((resolve) => setTimeout(resolve, 20));
}

function resolves(message: Buffer): Promise<boolean> {
  const socket = createSocket("udp4");
  return new Promise((resolve) => {
    const end = (found: boolean): void => {
      clearTimeout(timer);
      socket.close();
      resolve(found);
    };
    const timer = setTimeout(end, 1_000, false);
    // ANCOUNT in the DNS header.
    socket.once("message", (response) => end(response.readUInt16BE(6) > 0));
    socket.once("error", () => end(false));
    socket.connect(PORT, "127.0.0.1", () => socket.send(message));
  });
}

async function queryRate(names: readonly string[]): Promise<number> {
  const socket = createSocket("udp4");
  await new Promise<void>((resolve) => void socket.connect(PORT, "127.0.0.1", resolve));
  let responses = 0;
  const query = (): void => socket.send(encodeQuery(names[responses % names.length] ?? ""));
  socket.on("message", () => {
    responses++;
    query();
  });
  for (let i = 0; i < 50; i++) query();
  await new Promise((resolve) => setTimeout(resolve, options.seconds * 1_000));
  socket.removeAllListeners("message").close();
  return Math.round(responses / options.seconds);
}

const megabytes = (): number => Math.round(process.memoryUsage.rss() / 1024 ** 2);

const { master, tasks, emit } = fakeMaster();
const settings = {
  hosts: ["127.0.0.1"],
  port: PORT,
  httpPort: null,
  domain: "mesos",
  ttl: 5,
  forwarders: [],
  ipSources: ["netinfo", "host"] as const,
  version: "bench",
  allowedHosts: [],
};
const before = megabytes();
const last = `service-${Math.floor((tasks.length - 1) / INSTANCES)}.marathon.mesos`;
const logging = { level: "silent", name: "bench", pretty: false } as const;
const names = startDns({ settings, logging }, master, silentLogger);
const loading = await measured(() => untilResolved(last));
const addedMegabytes = megabytes() - before;
const changing = await measured(async () => {
  const changed = tasks.slice(0, options.changes);
  for (const task of changed) {
    Object.assign(task, { state: "TASK_KILLED" });
    emit({ kind: "TaskStatusUpdated", frameworkId: "bench-0000", taskId: task.id } as unknown as Event);
  }
  const name = `service-${Math.floor((changed.length - 1) / INSTANCES)}.marathon.mesos`;
  while (await resolves(encodeQuery(name))) await new Promise((resolve) => setTimeout(resolve, 20));
});
const queried = Array.from(
  { length: 100 },
  (_, i) => `service-${(tasks.length / INSTANCES) - 1 - i}.marathon.mesos`,
);
report({
  id: "dns",
  columns: [`With ${tasks.length.toLocaleString("en")} tasks`, "Result"],
  rows: [
    ["additional memory of a master", cost(addedMegabytes, "MB")],
    ["main-thread time to load all records", cost(loading.busyMs, "ms")],
    ["longest step of that", cost(loading.longestMs, "ms")],
    ["main-thread time per change", cost((changing.busyMs * 1_000) / options.changes, "µs")],
    ["responses to one client", rate(await queryRate(queried), "per second")],
  ],
});
await names.stop();
process.exit();
