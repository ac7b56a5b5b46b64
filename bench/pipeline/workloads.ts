// The three workloads: agent status updates, single-event framework calls, and ACCEPT calls that produce many events.
import { EventEmitter, on } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { STATUSES_PER_FRAME_MAX, type StatusReport } from "../../src/contract/agent-protocol.ts";
import { enumNumbers, type Offer } from "../../src/contract/types.ts";
import { type BenchAgent, type OnRun, packFrame, registerAgent } from "./agents.ts";
import { CallSocket } from "./call-socket.ts";
import { type BenchFramework, LaunchTemplates, offsetsOf, subscribe } from "./framework.ts";
import { closedLoop, type Running, type Tally } from "./rounds.ts";

/** The tasks of the first two workloads are spread over these agents. */
const AGENTS = 64;
const TASKS_PER_AGENT = 16;
/** Status updates per batched frame. */
const STATUSES_PER_FRAME = STATUSES_PER_FRAME_MAX;
/** Concurrent registrations. */
const AGENTS_AT_ONCE = 64;
/** Concurrent ACCEPTs during setup. */
const ACCEPTS_AT_ONCE = 4;
/** Tasks per ACCEPT in the third workload. */
const TASKS_PER_ACCEPT = 100;
/** Time to wait for offers that were made before a SUPPRESS. */
const LAST_OFFERS_MS = 300;
const UUID_MARK = Buffer.from("tepuiben", "latin1");
const OTHER_MARK = Buffer.from("tepuioth", "latin1");
const UUID_BYTES = 16;

export interface Fixture {
  readonly api: string;
  readonly agents: readonly BenchAgent[];
  /** Owns all tasks and has suppressed offers. */
  readonly framework: BenchFramework;
  readonly tasks: readonly { readonly id: string; readonly agent: BenchAgent }[];
  /** Sets the callback that receives a status's sequence number when its UPDATE arrives. */
  onUpdate(action: (number: number) => void): void;
  close(): void;
}

export interface FixtureOptions {
  /** Prefix of each task id. */
  readonly idPrefix?: string;
  readonly tasksPerAgent?: number;
  readonly agents?: number;
  readonly onRun?: OnRun;
}

/** Registers the agents and a framework, and launches the tasks that the workloads use. */
export async function createFixture(
  api: string,
  { idPrefix = "", tasksPerAgent = TASKS_PER_AGENT, agents: count = AGENTS, onRun }: FixtureOptions = {},
): Promise<Fixture> {
  const agents: BenchAgent[] = [];
  while (agents.length < count) {
    const names = Array.from(
      { length: Math.min(AGENTS_AT_ONCE, count - agents.length) },
      (_, i) => agents.length + i,
    );
    agents.push(...(await Promise.all(names.map((i) => registerAgent(api, `bench-${i}`, fail, onRun)))));
  }
  let updated: (number: number) => void = () => undefined;
  const offers = new EventEmitter();
  const offered = on(offers, "offer");
  const offerIds: Offer["id"][] = [];
  const framework = await subscribe(api, "statuses", {
    onRecord(record) {
      const at = record.indexOf(UUID_MARK);
      if (at >= 0) updated(record.readDoubleBE(at + UUID_MARK.length));
    },
    onOffers(more) {
      for (const offer of more) {
        offerIds.push(offer.id);
        offers.emit("offer", offer);
      }
    },
    onFailure: fail,
  });
  const first = await firstOffers(offered, count);
  await framework.call({ type: "SUPPRESS" });
  const templates = new LaunchTemplates(framework, tasksPerAgent, idPrefix);
  const launched = await launchOnAll(api, templates, first);
  await sleep(LAST_OFFERS_MS);
  await framework.call({ type: "DECLINE", decline: { offer_ids: offerIds } });
  const byId = new Map(agents.map((agent) => [agent.id, agent]));
  const tasks = launched.flatMap((agentId, index) => {
    const agent = byId.get(agentId);
    if (agent === undefined) throw new Error(`received an offer for the unknown agent ${agentId}`);
    return Array.from({ length: tasksPerAgent }, (_, i) => ({
      id: idPrefix + String(index * tasksPerAgent + i).padStart(9, "0"),
      agent,
    }));
  });
  return {
    api,
    agents,
    framework,
    tasks,
    onUpdate(action) {
      updated = action;
    },
    close() {
      framework.close();
      for (const agent of agents) agent.close();
    },
  };
}

/** The first offer of each agent. */
async function firstOffers(
  offers: AsyncIterable<readonly Offer[]>,
  agents: number,
): Promise<readonly Offer[]> {
  const first = new Map<string, Offer>();
  for await (const [offer] of offers) {
    if (offer !== undefined && !first.has(offer.agent_id.value)) first.set(offer.agent_id.value, offer);
    if (first.size === agents) break;
  }
  return [...first.values()];
}

/** One ACCEPT on each offer. @returns the agents in the order of the offers */
async function launchOnAll(
  api: string,
  templates: LaunchTemplates,
  offers: readonly Offer[],
): Promise<readonly string[]> {
  const rest = [...offers].reverse();
  const launchOn = async (): Promise<void> => {
    const socket = new CallSocket(api, fail);
    for (let offer = rest.pop(); offer !== undefined; offer = rest.pop()) {
      const request = templates.launch(offer);
      await new Promise<void>((resolve) => socket.send(request, resolve));
    }
    socket.close();
  };
  await Promise.all(Array.from({ length: ACCEPTS_AT_ONCE }, launchOn));
  return offers.map(({ agent_id }) => agent_id.value);
}

/**
 * Sends TASK_RUNNING repeatedly, each time with a new UUID. A command completes when the framework receives the UPDATE.
 * @param data the payload of each status
 */
export function statusLoop(fixture: Fixture, inFlight: number, tally: Tally, data?: Uint8Array): Running {
  const open = new Map<number, () => void>();
  let sent = 0;
  fixture.onUpdate((number) => {
    const done = open.get(number);
    if (done === undefined) fail(`received an UPDATE for status ${number}, which is not in flight`);
    open.delete(number);
    done?.();
  });
  const frames = fixture.tasks
    .slice(0, inFlight)
    .map(({ id, agent }) => statusFrame(fixture.framework.id, id, agent.id, data));
  return closedLoop(inFlight, tally, 1, (slot, done) => {
    const taskIndex = slot % fixture.tasks.length;
    const frame = frames[taskIndex];
    if (frame === undefined) throw new Error("there are no tasks");
    const number = sent++;
    frame.bytes.writeDoubleBE(number, frame.numberAt);
    open.set(number, done);
    fixture.tasks[taskIndex]?.agent.send(frame.bytes);
  });
}

/** Encoded once; each status's sequence number is then patched into its UUID. */
function statusFrame(frameworkId: string, taskId: string, agentId: string, data?: Uint8Array) {
  const report = statusReport(frameworkId, taskId, agentId, UUID_MARK, data);
  const bytes = Buffer.from(packFrame({ kind: "status", ...report }));
  return { bytes, numberAt: bytes.indexOf(UUID_MARK) + UUID_MARK.length };
}

function statusReport(
  frameworkId: string,
  taskId: string,
  agentId: string,
  mark: Uint8Array,
  data?: Uint8Array,
): StatusReport {
  return {
    frameworkId,
    latestState: "TASK_RUNNING",
    status: {
      task_id: { value: taskId },
      agent_id: { value: agentId },
      executor_id: { value: taskId },
      state: "TASK_RUNNING",
      source: "SOURCE_EXECUTOR",
      timestamp: Date.now() / 1000,
      uuid: Buffer.concat([mark], UUID_BYTES),
      ...(data === undefined ? {} : { data }),
    },
  };
}

/**
 * Sends frames with one status per task, with one frame in flight per agent. A frame completes when the framework
 * receives the UPDATE for its last status. The fixture must have exactly one frame's worth of tasks per agent.
 */
export function statusBatchLoop(fixture: Fixture, tally: Tally): Running {
  const open = new Map<number, () => void>();
  let sent = 0;
  fixture.onUpdate((number) => {
    open.get(number)?.();
    open.delete(number);
  });
  const frames = fixture.agents.map(({ id }) => {
    const tasks = fixture.tasks.filter(({ agent }) => agent.id === id);
    return statusBatchFrame(
      fixture.framework.id,
      tasks.map((task) => task.id),
      id,
    );
  });
  return closedLoop(frames.length, tally, STATUSES_PER_FRAME, (slot, done) => {
    const frame = frames[slot];
    if (frame === undefined) throw new Error("there are no agents");
    const number = sent++;
    for (const at of frame.numbersAt) frame.bytes.writeDoubleBE(number, at);
    open.set(number, done);
    fixture.agents[slot]?.send(frame.bytes);
  });
}

/** Only the last status has the marker that the framework looks for. */
function statusBatchFrame(frameworkId: string, taskIds: readonly string[], agentId: string) {
  const statuses = taskIds.map((id, i) =>
    statusReport(frameworkId, id, agentId, i < taskIds.length - 1 ? OTHER_MARK : UUID_MARK),
  );
  const bytes = Buffer.from(packFrame({ kind: "statuses", statuses }));
  const marksAt = [...offsetsOf(bytes, OTHER_MARK), ...offsetsOf(bytes, UUID_MARK)];
  return { bytes, numbersAt: marksAt.map((at) => at + UUID_MARK.length) };
}

/**
 * Sends KILL for running tasks. Each produces one event, which the agent ignores, and completes on the 202.
 * @param callsPerConnection pipelining depth
 */
export function callLoop(fixture: Fixture, inFlight: number, tally: Tally, callsPerConnection = 1): Running {
  const count = Math.ceil(inFlight / callsPerConnection);
  const sockets = Array.from({ length: count }, () => new CallSocket(fixture.api, fail, callsPerConnection));
  const requests = fixture.tasks.map(({ id }) =>
    fixture.framework.request({ type: "KILL", kill: { task_id: { value: id } } }),
  );
  const loop = closedLoop(inFlight, tally, 1, (slot, done) => {
    const request = requests[slot % requests.length];
    if (request !== undefined) sockets[slot % count]?.send(request, done);
  });
  return {
    async stop() {
      await loop.stop();
      for (const socket of sockets) socket.close();
    },
  };
}

interface LaunchOptions {
  /** By default an UPDATE aborts the benchmark, because a refused task must not count as a launch. */
  readonly onUpdate?: () => void;
  /** Runs after the last response, before the framework and its tasks are removed. */
  readonly beforeClose?: () => Promise<void>;
}

/** Sends ACCEPTs of 100 tasks as fast as offers arrive. Each completes on the 202. */
export async function launchLoop(
  fixture: Fixture,
  { onUpdate = () => fail("the leader refused a launch"), beforeClose }: LaunchOptions = {},
): Promise<(tally: Tally) => Running> {
  const offers: Offer[] = [];
  let onOffers: () => void = () => undefined;
  const framework = await subscribe(fixture.api, "launches", {
    onRecord(record) {
      if (record[1] === enumNumbers.SchedulerEventType.UPDATE) onUpdate();
    },
    onOffers(more) {
      offers.push(...more);
      onOffers();
    },
    onFailure: fail,
  });
  const templates = new LaunchTemplates(framework, TASKS_PER_ACCEPT);
  const sockets = fixture.agents.map(() => new CallSocket(fixture.api, fail));
  const reviver = new CallSocket(fixture.api, fail);
  const revive = framework.request({ type: "REVIVE" });
  return (tally) => {
    let open = 0;
    let reviving = false;
    let stopping: (() => void) | null = null;
    const send = (): void => {
      for (let offer = offers.pop(); offer !== undefined && stopping === null; offer = offers.pop()) {
        const socket = sockets.pop();
        if (socket === undefined) return void offers.push(offer);
        const startedAt = performance.now();
        open++;
        socket.send(templates.launch(offer), () => {
          tally.count(startedAt, TASKS_PER_ACCEPT + 1);
          sockets.push(socket);
          open--;
          onResponse();
        });
      }
    };
    /** Revives early, so that the unused resources are offered again before the pipeline runs dry. */
    const onResponse = (): void => {
      if (stopping !== null) {
        if (open === 0 && !reviving) stopping();
      } else if (offers.length > 0) send();
      else if (open <= sockets.length && !reviving) {
        reviving = true;
        reviver.send(revive, () => {
          reviving = false;
          if (stopping !== null || (open === 0 && offers.length === 0)) onResponse();
        });
      }
    };
    onOffers = send;
    send();
    return {
      async stop() {
        await new Promise<void>((resolve) => {
          stopping = resolve;
          onResponse();
        });
        for (const socket of [...sockets, reviver]) socket.close();
        await beforeClose?.();
        framework.close();
      },
    };
  };
}

/** Aborts the benchmark, whose results would be invalid. The top-level error handler cleans up. */
export function fail(reason: string): void {
  throw new Error(`benchmark aborted: ${reason}`);
}
