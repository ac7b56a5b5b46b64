// A small work queue that keeps its jobs in the store, with classic scheduler bugs that can be switched on one at a time.
import {
  amountOf,
  Framework,
  hasEnded,
  type Offer,
  Store,
  type TaskStatus,
  taskInfo,
} from "../../../../src/frameworks/sdk/index.ts";
import type { SimulatedConnection } from "../../../../src/testkit/index.ts";

export const BUGS = [
  "launches before it saves",
  "never reconciles",
  "reconciles only the tasks that the master knows",
  "reconciles only when it starts",
  "acknowledges before it saves",
  "counts a repeated update twice",
  "saves a result in two writes",
  "takes a lost response for a failed launch",
  "never repeats a kill",
  "kills before it saves",
  "forgets its framework id",
  "has a short failover timeout",
  "replaces an unreachable task",
  "retries only failed tasks",
] as const;
export type Bug = (typeof BUGS)[number];

/** Every third job hangs. It must be killed after its timeout, and never run again. */
export const JOBS = Array.from({ length: 9 }, (_, i) => ({ name: `job-${i}`, hangs: i % 3 === 2 }));
const TIMEOUT_MS = 30_000;
const TICK_MS = 10_000;

interface Job {
  readonly state: "waiting" | "launched" | "canceling" | "done";
  readonly task?: string;
  readonly since?: number;
}

export class WorkQueue {
  readonly #bug: Bug | undefined;
  readonly #framework: Framework;
  readonly #store: Store;
  readonly #jobs = new Map<string, Job>(JOBS.map(({ name }) => [name, { state: "waiting" }]));
  #done = 0;
  #last: Promise<unknown> = Promise.resolve();

  constructor(connection: SimulatedConnection, bug?: Bug) {
    this.#bug = bug;
    this.#store = new Store({ ...connection, name: "queue", timeoutMs: 3_600_000 });
    this.#framework = new Framework({
      ...connection,
      name: "queue",
      ...(bug !== "forgets its framework id" && { idFile: "id" }),
      ...(bug === "has a short failover timeout" && { failoverTimeoutSeconds: 10 }),
    });
    this.#framework.on("offers", async (offers) => {
      for (const offer of offers) await this.#inTurn(() => this.#use(offer));
    });
    this.#framework.on("update", async (status) => {
      const saved = this.#inTurn(() => this.#updated(status));
      if (bug !== "acknowledges before it saves") await saved;
    });
  }

  async start(): Promise<void> {
    for (const { key, value } of (await this.#store.list()).entries)
      if (key === "done") this.#done = Number(value);
      else this.#jobs.set(key, JSON.parse(value));
    await this.#framework.start();
    await this.#reconcile();
    setInterval(() => void this.#inTurn(() => this.#tick()), TICK_MS);
  }

  #inTurn(step: () => Promise<void>): Promise<unknown> {
    this.#last = this.#last.then(step);
    return this.#last;
  }

  async #save(name: string, job: Job): Promise<void> {
    this.#jobs.set(name, job);
    const put = { [name]: JSON.stringify(job) };
    if (job.state === "done") {
      if (this.#bug === "saves a result in two writes") await this.#store.change({ put });
      put.done = String(++this.#done);
    }
    await this.#store.change({ put });
  }

  async #use(offer: Offer): Promise<void> {
    const next = JOBS.find(({ name }) => this.#jobs.get(name)?.state === "waiting");
    if (next === undefined || amountOf(offer, "cpus") < 1) {
      await succeeds(this.#framework.decline([offer], 20));
      return;
    }
    const id = `${next.name}.${crypto.randomUUID().slice(0, 4)}`;
    const task = taskInfo(id, { id, cpus: 1, mem: 64, command: next.hangs ? "hang" : "sleep 20" }, offer);
    const save = () => this.#save(next.name, { state: "launched", task: id, since: Date.now() });
    if (this.#bug !== "launches before it saves") await save();
    const isAccepted = await succeeds(
      this.#framework.accept([offer], [{ type: "LAUNCH", launch: { task_infos: [task] } }]),
    );
    if (this.#bug === "launches before it saves") await save();
    if (!isAccepted && this.#bug === "takes a lost response for a failed launch")
      await this.#save(next.name, { state: "waiting" });
  }

  async #updated(status: TaskStatus): Promise<void> {
    const task = status.task_id.value;
    const [name = ""] = task.split(".");
    const job = this.#jobs.get(name);
    if (job?.task !== task || (job.state === "done" && this.#bug !== "counts a repeated update twice"))
      return;
    const isGone =
      hasEnded(status) ||
      status.state === "TASK_UNKNOWN" ||
      (status.state === "TASK_UNREACHABLE" && this.#bug === "replaces an unreachable task");
    if (!isGone) return;
    if (status.state === "TASK_FINISHED" || job.state === "canceling")
      await this.#save(name, { state: "done", task });
    else if (status.state === "TASK_FAILED" || this.#bug !== "retries only failed tasks")
      await this.#save(name, { state: "waiting" });
  }

  async #tick(): Promise<void> {
    if (this.#bug !== "reconciles only when it starts") await this.#reconcile();
    for (const { name } of JOBS.filter(({ hangs }) => hangs)) {
      const { state, task = "", since = 0 } = this.#jobs.get(name) ?? {};
      const kill = () => succeeds(this.#framework.kill(task));
      if (state === "canceling" && this.#bug !== "never repeats a kill") await kill();
      if (state !== "launched" || Date.now() < since + TIMEOUT_MS) continue;
      if (this.#bug === "kills before it saves") await kill();
      await this.#save(name, { state: "canceling", task });
      if (this.#bug !== "kills before it saves") await kill();
    }
  }

  async #reconcile(): Promise<void> {
    const tasks = [...this.#jobs.values()].flatMap(({ state, task }) =>
      state === "done" ? [] : (task ?? []),
    );
    if (tasks.length === 0 || this.#bug === "never reconciles") return;
    await succeeds(
      this.#framework.reconcile(this.#bug === "reconciles only the tasks that the master knows" ? [] : tasks),
    );
  }
}

function succeeds(call: Promise<void>): Promise<boolean> {
  return call.then(
    () => true,
    () => false,
  );
}
