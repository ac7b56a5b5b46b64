// A lab client process. It sends reads and writes to random masters until its parent stops it, then reports its
// history. A register is a framework that all clients resubscribe, with a label as its value. A flag is a framework
// that is added and removed. It also uses the key-value store.
import { setTimeout as sleep } from "node:timers/promises";
import { History } from "../../simulations/checkers/linearizability/history.ts";
import { between, chance, pick, seededRandom } from "../../src/kernel/random.ts";
import {
  type ClientPlan,
  type ClientReport,
  FLAG_PREFIX,
  FLAGS_KEY,
  type FlagHistory,
  type RegisterHistory,
} from "./client-report.ts";
import { type CallResult, callOnce, subscribeOnce } from "./operations.ts";
import { StoreClient } from "./store-client.ts";

/** Each worker has its own name and runs its operations sequentially. */
const WORKERS = 3;
/** The pause between a worker's operations. */
const PAUSE_MS = 40;
/** Makes log entries large enough to hit a full disk. */
const PADDING = "x".repeat(3_000);
/** No flag is added once this many exist. */
const FLAGS_MAX = 12;
/** A call is retried on another master only if it definitely had no effect. */
const ATTEMPTS_MAX = 3;
const PROGRESS_EVERY = 5;
const LAST_READS_MAX = 20;
const LAST_READ_PAUSE_MS = 200;

interface ListedFramework {
  readonly framework_info: {
    readonly id: { readonly value: string };
    readonly name: string;
    readonly labels?: { readonly labels?: readonly { readonly key: string; readonly value?: string }[] };
  };
}

const plan = JSON.parse(process.argv[2] ?? "") as ClientPlan;
const random = seededRandom(plan.seed);
const registers: RegisterHistory = new History(machineMicros);
const flags: FlagHistory = new History(machineMicros);
const problems: string[] = [];
/** Ids of the flags that were last seen, by name. */
let seen = new Map<string, string>();
let counter = 0;
let answered = 0;
let stopped = false;

process.on("message", () => {
  stopped = true;
});
process.on("disconnect", () => process.exit(1));

const store = new StoreClient(plan, seededRandom(`${plan.seed} store`), machineMicros).run(() => stopped);
await Promise.all(Array.from({ length: WORKERS }, (_, i) => work(`${plan.name}.${i + 1}`)));
// A final read adds the result of all operations to the history.
for (let attempt = 0; attempt < LAST_READS_MAX && !(await read(plan.name)); attempt++)
  await sleep(LAST_READ_PAUSE_MS);
const report: ClientReport = {
  kind: "end",
  registers: registers.operations(),
  flags: flags.operations(),
  store: await store,
  problems,
};
process.send?.(report, () => process.exit(0));

async function work(worker: string): Promise<void> {
  for (let reported = 0; !stopped; await sleep(PAUSE_MS)) {
    const kind = between(random, 1, 10);
    if (kind <= 4) await read(worker);
    else if (kind <= 8) await writeRegister(worker);
    else if (kind === 9 && seen.size < FLAGS_MAX) await setFlag(worker);
    else await clearFlag(worker);
    if (answered < reported + PROGRESS_EVERY) continue;
    reported = answered;
    send({ kind: "progress", answered });
  }
}

function send(message: ClientReport): void {
  process.send?.(message);
}

/** Returns the machine's monotonic time, which all processes share. */
function machineMicros(): number {
  return Number(process.hrtime.bigint() / 1_000n);
}

/** Returns whether the read succeeded. */
async function read(worker: string): Promise<boolean> {
  const reads = plan.registers.map((id) => ({ id, call: registers.call(worker, id, { kind: "read" }) }));
  const list = flags.call(worker, FLAGS_KEY, { kind: "list" });
  const result = await tryMasters((master) => callOnce(master, "/api/v1", { type: "GET_FRAMEWORKS" }));
  if (result.kind !== "answered") {
    // A failed read has no effect and observes nothing.
    for (const { call } of reads) call.rejected();
    list.rejected();
    return false;
  }
  const listed = frameworksOf(result.body);
  for (const { id, call } of reads) {
    call.completed(registerValue(listed.find(({ framework_info }) => framework_info.id.value === id)));
  }
  const names = listed.map(({ framework_info: { id, name } }) => [name, id.value] as const);
  seen = new Map(names.filter(([name]) => name.startsWith(FLAG_PREFIX)));
  list.completed([...seen.keys()]);
  return true;
}

async function writeRegister(worker: string): Promise<void> {
  const id = pick(random, plan.registers);
  const value = `${worker}-${++counter}`;
  const call = registers.call(worker, id, { kind: "write", value });
  const result = await tryMasters((master) => subscribeOnce(master, subscription(id, `register`, value)));
  if (result.kind === "answered") call.completed(null);
  if (result.kind === "refused") call.rejected();
  if (result.kind === "wrong") problems.push(`subscribing ${id}: ${result.text}`);
}

async function setFlag(worker: string): Promise<void> {
  const flag = `${FLAG_PREFIX}${worker}-${++counter}`;
  const call = flags.call(worker, FLAGS_KEY, { kind: "set", flag });
  const result = await tryMasters((master) => subscribeOnce(master, subscription(undefined, flag, flag)));
  if (result.kind === "refused") call.rejected();
  if (result.kind === "wrong") problems.push(`subscribing ${flag}: ${result.text}`);
  if (result.kind !== "answered") return;
  call.completed(null);
  const event = result.body as { readonly subscribed: { readonly framework_id: { readonly value: string } } };
  seen.set(flag, event.subscribed.framework_id.value);
}

/** A "framework not found" response counts as a read of the flag. */
async function clearFlag(worker: string): Promise<void> {
  const [flag, id] = seen.size === 0 ? [] : pick(random, [...seen]);
  if (flag === undefined) return;
  const call = flags.call(worker, FLAGS_KEY, { kind: "clear", flag });
  const lookup = flags.call(worker, FLAGS_KEY, { kind: "has", flag });
  const teardown = { type: "TEARDOWN", teardown: { framework_id: { value: id } } };
  const result = await tryMasters((master) => callOnce(master, "/api/v1", teardown));
  if (result.kind === "answered") call.completed(null);
  if (result.kind === "answered" || result.kind === "wrong") seen.delete(flag);
  if (result.kind === "wrong") lookup.completed([]);
  else lookup.rejected();
  if (result.kind === "wrong" || result.kind === "refused") call.rejected();
}

/** Starts at a random master, which may be a deposed leader, then follows its redirect or picks another. */
async function tryMasters(sendTo: (master: string) => Promise<CallResult>): Promise<CallResult> {
  let master = pick(random, plan.masters);
  for (let attempt = 1; ; attempt++) {
    const result = await sendTo(master);
    if (result.kind === "answered") answered++;
    if (result.kind !== "refused" || attempt === ATTEMPTS_MAX) return result;
    master = result.redirect !== null && chance(random, 0.8) ? result.redirect : pick(random, plan.masters);
  }
}

/** Builds a SUBSCRIBE call for a framework that gets no offers and outlives its stream. */
function subscription(id: string | undefined, name: string, value: string): object {
  const named = id === undefined ? {} : { id: { value: id } };
  const labels = [
    { key: "value", value },
    { key: "padding", value: PADDING },
  ];
  const framework_info = {
    user: "root",
    name,
    roles: ["lab"],
    failover_timeout: 100_000,
    labels: { labels },
    capabilities: [{ type: "MULTI_ROLE" }],
    ...named,
  };
  return {
    type: "SUBSCRIBE",
    subscribe: { framework_info, suppressed_roles: ["lab"] },
    ...(id === undefined ? {} : { framework_id: { value: id } }),
  };
}

function frameworksOf(body: unknown): readonly ListedFramework[] {
  const { get_frameworks } = body as { readonly get_frameworks: { readonly frameworks?: ListedFramework[] } };
  return get_frameworks.frameworks ?? [];
}

/** Returns null before the register's first write. */
function registerValue(framework: ListedFramework | undefined): string | null {
  return framework?.framework_info.labels?.labels?.find(({ key }) => key === "value")?.value ?? null;
}
