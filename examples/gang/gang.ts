// A gang scheduler: it starts all workers of a gang together or not at all, and tells each its rank and its peers.
// If one worker fails, it stops the others and starts the whole gang again.
import type { Core, Decision, DecisionContext, Launch, ManagedWorkload, Slot, Task } from "tepui/framework";

export interface Spec {
  readonly workers: number;
  readonly command: string;
  /** The resources of each worker. */
  readonly cpus: number;
  readonly mem: number;
  readonly gpus: number;
  /** How often the gang starts again after a worker has failed. */
  readonly retries: number;
  readonly env: Readonly<Record<string, string>>;
  readonly image: string | undefined;
  readonly user: string | undefined;
}

export interface State {
  readonly phase: "waiting" | "running" | "succeeded" | "failed";
  /** The version of the spec that this state is about. */
  readonly version: number;
  readonly failures: number;
  readonly retryAtMs: number;
  /** Why the gang last stopped. */
  readonly reason?: string;
}

const WORKERS_MAX = 500;
const RETRY_DELAY_MS = 5_000;

export const gangs: Core<Spec, State> = { name: "gangs", kind: "gang", parse, decide };

function decide(gang: ManagedWorkload<Spec, State>, { nowMs, agents }: DecisionContext): Decision<State> {
  const { spec, tasks } = gang;
  const state = nextState(gang, nowMs);
  if (state.phase === "running") return { state, isReady: tasks.every(({ phase }) => phase !== "starting") };

  const stop = { state, kill: tasks, isReady: false };
  const isStopping = tasks.some(({ phase }) => ["starting", "running", "stopping"].includes(phase));
  if (isStopping || state.phase !== "waiting") return stop;
  if (nowMs < state.retryAtMs) return { ...stop, wakeAtMs: state.retryAtMs };

  const resources = { cpus: spec.cpus, mem: spec.mem, gpus: spec.gpus, ports: 1 };
  const slots: Slot[] = [];
  // Fills one agent after the other, because workers on the same agent communicate fastest.
  for (const agent of agents) {
    while (slots.length < spec.workers) {
      const slot = agent.take(resources);
      if (slot === undefined) break;
      slots.push(slot);
    }
  }
  if (slots.length < spec.workers)
    return { ...stop, demand: { ...resources, count: spec.workers, gang: true } };
  const launch = slots.map((slot, rank) => worker(spec, slot, rank, slots));
  return { ...stop, state: { ...state, phase: "running" }, launch };
}

function nextState({ spec, version, state, tasks }: ManagedWorkload<Spec, State>, nowMs: number): State {
  const last: State =
    state?.version === version ? state : { phase: "waiting", version, failures: 0, retryAtMs: 0 };
  const workers = tasks.filter((task) => task.version === version);
  const broken = workers.filter(({ phase }) => !["starting", "running", "finished"].includes(phase));
  if (last.phase === "succeeded" || last.phase === "failed") return last;
  // The tasks decide, so a gang that was started after a backup keeps running when the backup is restored.
  if (workers.length === spec.workers && broken.length === 0)
    return { ...last, phase: workers.every(({ phase }) => phase === "finished") ? "succeeded" : "running" };
  if (last.phase === "waiting") return last;

  // A lost agent or a preemption is not the program's fault, and does not use up a retry.
  const failed = broken.find(({ phase }) => phase === "failed");
  const failures = last.failures + (failed === undefined ? 0 : 1);
  const phase = failures > spec.retries ? "failed" : "waiting";
  return {
    phase,
    version,
    failures,
    retryAtMs: nowMs + RETRY_DELAY_MS,
    reason: reasonOf(failed ?? broken[0]),
  };
}

function reasonOf(task: Task | undefined): string {
  return task === undefined ? "a worker is missing" : `rank ${task.index}: ${task.message ?? task.phase}`;
}

/** PyTorch's `env://` initialization reads these variables, except for PEERS and PORT. */
function worker({ command, image, env }: Spec, slot: Slot, rank: number, slots: readonly Slot[]): Launch {
  const environment = {
    ...env,
    RANK: String(rank),
    WORLD_SIZE: String(slots.length),
    MASTER_ADDR: String(slots[0]?.host),
    MASTER_PORT: String(slots[0]?.ports[0]),
    PORT: String(slot.ports[0]),
    PEERS: slots.map(({ host, ports }) => `${host.includes(":") ? `[${host}]` : host}:${ports[0]}`).join(),
  };
  return { index: rank, gang: true, slot, command, environment, ...(image === undefined ? {} : { image }) };
}

function parse(body: unknown): Spec {
  const { workers, command, cpus = 1, mem = 128, gpus = 0, retries = 3, env = {}, ...rest } = Object(body);
  const { image, user, ...unknown } = rest;
  const isCount = (value: number) => Number.isInteger(value) && value >= 0;
  const isText = (value: unknown) => typeof value === "string";
  check(Object.keys(unknown).length === 0, `unknown fields: ${Object.keys(unknown).join(", ")}`);
  check(isCount(workers) && workers >= 1 && workers <= WORKERS_MAX, `workers must be 1 to ${WORKERS_MAX}`);
  check(isText(command) && command !== "", "command must be a shell command");
  check(
    [cpus, mem].every((value) => Number.isFinite(value) && value > 0),
    "cpus and mem must be positive",
  );
  check(isCount(gpus) && isCount(retries), "gpus and retries must be whole numbers");
  check(env?.constructor === Object && Object.values(env).every(isText), "env must map names to strings");
  check(isText(image ?? "") && isText(user ?? ""), "image and user must be strings");
  return {
    workers,
    command,
    cpus,
    mem,
    gpus,
    retries,
    env,
    image: image ?? undefined,
    user: user ?? undefined,
  };
}

function check(isValid: boolean, message: string): void {
  if (!isValid) throw new Error(message);
}
