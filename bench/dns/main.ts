// Measures the DNS server on a large cluster: its cost to the state machine thread, and how soon records appear. The
// master's state is synthetic; everything else is real. See docs/reference/performance.md.
// Usage: node scripts/node24.mjs bench/dns/main.ts [--agents N] [--tasks N per agent] [--changes N]
import { createSocket } from "node:dgram";
import { monitorEventLoopDelay, performance } from "node:perf_hooks";
import { parseArgs } from "node:util";
import { encode } from "dns-packet";
import { encodedTaskInfo } from "../../src/contract/codec/encoded.ts";
import { encodeStatus } from "../../src/contract/codec/encoded-status.ts";
import { startDns } from "../../src/host/dns/dns.ts";
import { silentLogger } from "../../src/kernel/ports.ts";
import type { Master } from "../../src/master/types.ts";
import type { Event } from "../../src/state/events.ts";
import type { Task } from "../../src/state/model.ts";
import { createStores } from "../../src/state/stores.ts";

const { values } = parseArgs({
  options: {
    agents: { type: "string", default: "10000" },
    tasks: { type: "string", default: "20" },
    changes: { type: "string", default: "20000" },
  },
});
const PORT = 20_053;
const QUERY_SECONDS = 5;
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
  for (let a = 0; a < Number(values.agents); a++) {
    const id = `bench-S${a}`;
    const ip = `10.${a >> 16}.${(a >> 8) & 255}.${a & 255}`;
    agents.set(id, { spec: { ip, hostname: id, port: 5051 }, connection: { kind: "connected" } });
    for (let t = 0; t < Number(values.tasks); t++) {
      const task = fakeTask(tasks.size, id, ip);
      tasks.set(task.id, task);
    }
  }
  const framework = { id: "bench-0000", spec: { name: "marathon", wire: {} }, tasks };
  const state = { agents, frameworks: new Map([[framework.id, framework]]), stores: createStores() };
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
  const id = `service_${number % (Number(values.agents) * 2)}.instance-${crypto.randomUUID()}._app.1`;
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

/** Reports this thread's busy time and longest event-loop delay during the work. */
async function measured(label: string, work: () => Promise<string>): Promise<void> {
  const delay = monitorEventLoopDelay({ resolution: 1 });
  delay.enable();
  const [before, started] = [performance.eventLoopUtilization(), performance.now()];
  const result = await work();
  const { active } = performance.eventLoopUtilization(before);
  const seconds = ((performance.now() - started) / 1_000).toFixed(2);
  const longest = (delay.max / 1e6).toFixed(1);
  console.log(
    `${label}: ${seconds} s; the state machine thread was busy for ${active.toFixed(0)} ms, at most ${longest} ms at a time${result}`,
  );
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

async function rate(names: readonly string[]): Promise<number> {
  const socket = createSocket("udp4");
  await new Promise<void>((resolve) => void socket.connect(PORT, "127.0.0.1", resolve));
  let responses = 0;
  const query = (): void => socket.send(encodeQuery(names[responses % names.length] ?? ""));
  socket.on("message", () => {
    responses++;
    query();
  });
  for (let i = 0; i < 50; i++) query();
  await new Promise((resolve) => setTimeout(resolve, QUERY_SECONDS * 1_000));
  socket.removeAllListeners("message").close();
  return Math.round(responses / QUERY_SECONDS);
}

const megabytes = (): number => Math.round(process.memoryUsage.rss() / 1024 ** 2);

const { master, tasks, emit } = fakeMaster();
const settings = {
  ...{ hosts: ["127.0.0.1"], port: PORT, httpPort: null, domain: "mesos", ttl: 5, forwarders: [] },
  ...{ ipSources: ["netinfo", "host"] as const, version: "bench", allowedHosts: [] },
};
const before = megabytes();
const last = `service-${Math.floor((tasks.length - 1) / INSTANCES)}.marathon.mesos`;
const logging = { level: "silent", name: "bench", pretty: false } as const;
const names = startDns({ settings, logging }, master, silentLogger);
await measured(`${tasks.length} tasks published`, async () => {
  await untilResolved(last);
  return `; memory grew by ${megabytes() - before} MB`;
});
await measured(`${values.changes} tasks killed`, async () => {
  const changed = tasks.slice(0, Number(values.changes));
  for (const task of changed) {
    Object.assign(task, { state: "TASK_KILLED" });
    emit({ kind: "TaskStatusUpdated", frameworkId: "bench-0000", taskId: task.id } as unknown as Event);
  }
  const name = `service-${Math.floor((changed.length - 1) / INSTANCES)}.marathon.mesos`;
  while (await resolves(encodeQuery(name))) await new Promise((resolve) => setTimeout(resolve, 20));
  return "";
});
const queried = Array.from(
  { length: 100 },
  (_, i) => `service-${(tasks.length / INSTANCES) - 1 - i}.marathon.mesos`,
);
console.log(`${await rate(queried)} responses per second to one client on this thread`);
await names.stop();
process.exit();
