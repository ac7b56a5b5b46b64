// Keeps a restore from killing tasks. A core kills the tasks and destroys the volumes that it does not know, so after a
// restore it hears nothing from an agent until it has adopted what that agent holds. This happens once per agent:
// whatever the core does not know later is a real stray.

import type { Inventory, InventoryRequest } from "../../contract/calls/inventory.ts";
import { unpack } from "../../contract/calls/packed-messages.ts";
import { messageTypes } from "../../contract/message-types.ts";
import type { TaskStatus } from "../../contract/types.ts";
import type { Clock, Logger, Timer } from "../../kernel/ports.ts";
import { isTerminal } from "../../kernel/task-states.ts";
import type { StoreEntry, StoreListing } from "../sdk/index.ts";
import type { RunningCore, SchedulerInput } from "./core.ts";
import { AGENTS_RETURN_MS_MAX, AGENTS_RETURN_POLL_MS, ORPHAN_RETRY_MS } from "./limits.ts";
import { decodeRecord, encodeRecord } from "./records/codec.ts";
import { RUNTIME_RECORDS } from "./records/runtime-records.ts";
import type { KeyWrite } from "./store-writer.ts";
import {
  type Adopter,
  counterBaseOf,
  FINDING_PREFIX,
  type Finding,
  RESTORE_KEY,
  type Restore,
  type Survivor,
} from "./survivors.ts";

/** Its value is the revision of the restore after which the agent was inspected. */
const INSPECTED_PREFIX = "inspected/";

export interface AdoptionOptions {
  readonly restore: NonNullable<StoreListing["restore"]>;
  readonly stored: readonly StoreEntry[];
  readonly clock: Clock;
  readonly logger: Logger;
  fetchInventory(request: InventoryRequest): Promise<Inventory>;
  write(writes: readonly KeyWrite[]): Promise<void>;
  /** Ends the term. */
  fail(error: unknown): void;
}

type Core = Pick<RunningCore, "handle"> & Adopter;

/** One framework during one term, in a cluster that has been restored. */
export class Adoption {
  readonly restore: Restore;
  readonly #options: AdoptionOptions;
  readonly #inspected = new Set<string>();
  /** Inspected, but the masters may adopt more from them. */
  #incomplete: ReadonlySet<string> = new Set();
  /** By task id. */
  readonly #findings = new Map<string, Finding & { readonly agentId: string }>();
  readonly #orphans = new Map<string, Survivor>();
  #frameworkId: string | undefined;
  #core: Core | undefined;
  /** Keeps the inputs in order while some of them wait for an inspection. */
  #queue: Promise<unknown> = Promise.resolve();
  #queued = 0;
  #inspections = 0;
  #timer: Timer | undefined;
  #isStopped = false;

  constructor(options: AdoptionOptions) {
    const { restore, stored } = options;
    const revision = String(restore.revision);
    this.#options = options;
    const isNew = isNewlyRestored({ restore, entries: stored });
    const { at, backupAt } = restore;
    this.restore = { counterBase: counterBaseOf(restore.revision), at, backupAt, isNew };
    for (const { key, value } of stored) {
      if (key.startsWith(FINDING_PREFIX))
        this.#findings.set(
          key.slice(FINDING_PREFIX.length),
          decodeRecord(RUNTIME_RECORDS.survivor, { key, value }),
        );
      else if (key.startsWith(INSPECTED_PREFIX) && value === revision)
        this.#inspected.add(key.slice(INSPECTED_PREFIX.length));
    }
  }

  get orphans(): readonly Survivor[] {
    return [...this.#orphans.values()];
  }

  /**
   * Waits for the agents after a new restore, because a task that has ended on one may have a successor on another.
   * @returns the framework's id, which the backup may lack
   */
  async awaitAgents(
    framework: Pick<InventoryRequest, "frameworkId" | "name">,
    isCanceled: () => boolean,
  ): Promise<string | undefined> {
    const { clock, fetchInventory } = this.#options;
    const deadline = clock.monotonicMs() + AGENTS_RETURN_MS_MAX;
    this.#frameworkId = framework.frameworkId;
    while (this.restore.isNew && !isCanceled()) {
      const { frameworkId, connections } = await fetchInventory(framework);
      this.#frameworkId ??= frameworkId ?? undefined;
      if (!Object.values(connections).includes("disconnected") || clock.monotonicMs() >= deadline) break;
      await new Promise<void>((resolve) => clock.after(AGENTS_RETURN_POLL_MS, resolve));
    }
    return this.#frameworkId;
  }

  /** Inspects the agents. @returns the core to pass all inputs to */
  async start(running: RunningCore): Promise<RunningCore> {
    if (running.adopter === undefined) return running;
    const core = { ...running.adopter, handle: running.handle };
    this.#core = core;
    await this.#inspect(core);
    if (this.restore.isNew) {
      // The core's adjustments to the restore must be persisted first.
      await core.adopt({ tasks: [], agents: [], live: new Set() });
      await this.#options.write([[RESTORE_KEY, String(this.#options.restore.revision)]]);
    }
    return { ...running, handle: (input) => this.#handle(core, input) };
  }

  /** Resolves when the core has adopted the orphans whose owners exist by now. */
  async adoptOrphans(): Promise<void> {
    const core = this.#core;
    if (core === undefined) return;
    const watch = async () => this.#watchOrphans();
    await this.#enqueue(core, () => this.#hasClaim(core), watch);
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  /** Passes an input to the core, after an inspection if it needs one. */
  #handle(core: Core, input: SchedulerInput): Promise<void> {
    if (input.kind === "subscribed") this.#frameworkId = input.frameworkId;
    if (this.#queued === 0 && !this.#needsInspection(core, input)) return this.#deliver(core, input);
    // An inspection that starts later covers this input too.
    const seen = this.#inspections;
    const isNeeded = () => this.#inspections === seen && this.#needsInspection(core, input);
    return this.#enqueue(core, isNeeded, () => this.#deliver(core, input));
  }

  /** After a failed inspection, the queue rejects all further work. */
  #enqueue(core: Core, isNeeded: () => boolean, next: () => Promise<void>): Promise<void> {
    this.#queued++;
    const ready = this.#queue.then(() => (isNeeded() ? this.#inspect(core) : undefined));
    this.#queue = ready;
    ready.catch((error: unknown) => this.#isStopped || this.#options.fail(error));
    return ready.then(() => {
      this.#queued--;
      return next();
    });
  }

  #needsInspection(core: Core, input: SchedulerInput): boolean {
    const isNew = (agentId: { readonly value: string } | undefined): boolean =>
      agentId !== undefined && !this.#inspected.has(agentId.value);
    if (input.kind === "subscribed") return true;
    if (input.kind === "status") {
      const { state, agent_id, task_id } = input.status;
      // The last inspection has missed an orphan whose agent was away.
      const isMissed =
        this.#findings.get(task_id.value)?.state === "orphan" && !this.#orphans.has(task_id.value);
      return state !== "TASK_UNREACHABLE" && (isNew(agent_id) || isMissed);
    }
    if (input.kind !== "offers") return false;
    const hasNews = input.offers.some(
      ({ agent_id, resources = [] }) =>
        isNew(agent_id) &&
        (!this.#incomplete.has(agent_id.value) || resources.some(({ disk }) => disk?.persistence)),
    );
    // A new definition must find its tasks before it launches any.
    return hasNews || this.#hasClaim(core);
  }

  #hasClaim(core: Core): boolean {
    return this.orphans.some((task) => core.classify(task, new Set()).state !== "orphan");
  }

  #deliver(core: Core, input: SchedulerInput): Promise<void> {
    const isFound = input.kind === "status" && this.#findings.has(input.status.task_id.value);
    return isFound ? this.#deliverFound(core, input.status) : core.handle(input);
  }

  async #deliverFound(core: Core, status: TaskStatus): Promise<void> {
    const taskId = status.task_id.value;
    const isOrphan = this.#findings.get(taskId)?.state === "orphan";
    const writes = isTerminal(status.state) ? [this.#forget(taskId)] : [];
    if (!isOrphan) await core.handle({ kind: "status", status });
    if (writes.length > 0) await this.#options.write(writes);
  }

  #forget(taskId: string): KeyWrite {
    this.#findings.delete(taskId);
    this.#orphans.delete(taskId);
    return [FINDING_PREFIX + taskId, undefined];
  }

  async #inspect(core: Core): Promise<void> {
    this.#inspections++;
    const inventory = await this.#fetch();
    if (inventory === undefined || this.#isStopped) return;
    const live = new Set(inventory.liveTasks);
    const agents = inventory.agents.map(parseAgent);
    const newAgents = agents.map(({ agent }) => agent).filter((each) => !this.#isInspected(each));
    const found = agents
      .flatMap(({ tasks }) => tasks)
      .flatMap((task): readonly Survivor[] => {
        if (this.#findings.get(task.info.task_id.value)?.state === "orphan")
          return [{ ...task, isClaimed: true }];
        return this.#isInspected(task.agent) || task.launchedAt <= this.#options.restore.backupAt
          ? []
          : [task];
      })
      .map((task) => ({ task, finding: core.classify(task, live) }));
    const tasks = found.flatMap(({ task, finding }) => (finding.state === "orphan" ? [] : task));
    const succeeded = agents.flatMap((each) => (this.#isInspected(each.agent) ? [] : each.finished));
    if (tasks.length + newAgents.length > 0)
      await core.adopt({ tasks, finished: succeeded, agents: newAgents, live });
    const described = new Set(agents.map(({ agent }) => agent.agent_id.value));
    const ended = [...this.#findings].filter(
      ([id, { agentId }]) => !(agentId in inventory.connections) || (described.has(agentId) && !live.has(id)),
    );
    // The masters may still be adopting the tasks of an agent that is not connected.
    const isConnected = (id: string) => inventory.connections[id] === "connected";
    this.#incomplete = new Set(inventory.incomplete.filter(isConnected));
    const finished = newAgents
      .map(({ agent_id }) => agent_id.value)
      .filter((id) => isConnected(id) && !this.#incomplete.has(id));
    const revision = String(this.#options.restore.revision);
    this.#orphans.clear();
    await this.#options.write([
      ...ended.map(([id]) => this.#forget(id)),
      ...found.flatMap(({ task, finding }) => this.#record(task, finding)),
      ...finished.map((id): KeyWrite => [INSPECTED_PREFIX + id, revision]),
    ]);
    for (const id of finished) this.#inspected.add(id);
    this.#watchOrphans();
  }

  #isInspected({ agent_id }: Survivor["agent"]): boolean {
    return this.#inspected.has(agent_id.value);
  }

  /** Describes only the agents that are new or have findings, because the tasks of a whole cluster are large. */
  async #fetch(): Promise<Inventory | undefined> {
    const { fetchInventory, restore } = this.#options;
    const frameworkId = this.#frameworkId;
    if (frameworkId === undefined) return undefined;
    const summary = await fetchInventory({ frameworkId });
    const withFindings = new Set([...this.#findings.values()].map(({ agentId }) => agentId));
    const agents = Object.keys(summary.connections).filter(
      (id) => !this.#inspected.has(id) || withFindings.has(id),
    );
    // The orphans of an earlier restore are older than the backup.
    const since = withFindings.size > 0 ? 0 : restore.backupAt;
    return agents.length === 0 ? summary : await fetchInventory({ frameworkId, agents, since });
  }

  #record(task: Survivor, finding: Finding): readonly KeyWrite[] {
    const taskId = task.info.task_id.value;
    const before = this.#findings.get(taskId);
    if (finding.state === "orphan") this.#orphans.set(taskId, { ...task, isClaimed: true });
    if (before?.state === finding.state) return [];
    const { logger } = this.#options;
    const fields = { taskId, [finding.kind]: finding.owner };
    if (finding.state === "adopted") return before === undefined ? [] : [this.#forget(taskId)];
    if (finding.state === "orphan") logger.warn("keeping a task whose owner the backup lacks", fields);
    else logger.warn("adopted a task whose definition the backup lacks", fields);
    const record = { ...finding, agentId: task.agent.agent_id.value };
    this.#findings.set(taskId, record);
    const key = FINDING_PREFIX + taskId;
    return [[key, encodeRecord(RUNTIME_RECORDS.survivor, key, record)]];
  }

  /** A definition that launches nothing, such as a job's, causes no input. */
  #watchOrphans(): void {
    this.#timer?.cancel();
    if (this.#orphans.size === 0 || this.#isStopped) return;
    this.#timer = this.#options.clock.after(
      ORPHAN_RETRY_MS,
      () => void this.adoptOrphans().catch(() => undefined),
    );
  }
}

function parseAgent({ offer, tasks, finished = [] }: Inventory["agents"][number]) {
  const agent = unpack(messageTypes.Offer, offer);
  const parseTask = ({ info, executor, ...rest }: (typeof tasks)[number]): Survivor => ({
    ...rest,
    agent,
    info: unpack(messageTypes.TaskInfo, info),
    ...(executor === undefined ? {} : { executor: unpack(messageTypes.ExecutorInfo, executor) }),
  });
  return { agent, tasks: tasks.map(parseTask), finished: finished.map(parseTask) };
}

/** Whether the framework has yet to adjust its store to a restore. */
export function isNewlyRestored({ restore, entries }: Omit<StoreListing, "revision">): boolean {
  return (
    restore !== undefined &&
    entries.find(({ key }) => key === RESTORE_KEY)?.value !== String(restore.revision)
  );
}
