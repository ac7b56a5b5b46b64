// A framework that launches all queued tasks on the next offer, without a filter on the remaining resources.
import { Framework, hasEnded, type Offer, taskInfo } from "../../src/frameworks/sdk/index.ts";

const CPUS = 0.1;
const MEM = 32;

export class Tasks {
  readonly #framework: Framework;
  readonly #image: string | undefined;
  #offers: Offer[] = [];
  #waiting: { readonly id: string; readonly command: string }[] = [];
  readonly #watchers = new Map<string, (state: string) => void>();
  /** Tasks that were awaited until TASK_RUNNING. */
  readonly #running = new Set<string>();
  #next = 0;

  /** @param image undefined for plain processes */
  constructor(masters: readonly string[], image?: string) {
    this.#image = image;
    this.#framework = new Framework({ masters, name: "bench" });
    this.#framework
      .on("offers", (offers) => {
        this.#offers.push(...offers);
        this.#use();
      })
      .on("rescind", (id) => {
        this.#offers = this.#offers.filter((offer) => offer.id.value !== id);
      })
      .on("update", (status) => {
        const state = hasEnded(status) ? "ended" : status.state;
        this.#watchers.get(status.task_id.value)?.(state);
      });
  }

  start(): Promise<void> {
    return this.#framework.start();
  }

  stop(): Promise<void> {
    return this.#framework.stop({ teardown: true });
  }

  /** Resolves when the task reaches the given state. */
  run(command: string, until: "TASK_RUNNING" | "ended"): Promise<void> {
    const id = `t${this.#next++}`;
    const reached = this.#watch(id, until);
    this.#waiting.push({ id, command });
    this.#use();
    return until === "ended" ? reached : reached.then(() => void this.#running.add(id));
  }

  /** Kills all running tasks and resolves when they are terminal. */
  async killAll(): Promise<void> {
    const ids = [...this.#running];
    this.#running.clear();
    const ended = ids.map((id) => this.#watch(id, "ended"));
    await Promise.all([...ids.map((id) => this.#framework.kill(id)), ...ended]);
  }

  #watch(id: string, until: "TASK_RUNNING" | "ended"): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#watchers.set(id, (state) => {
        if (state === until) resolve();
        else if (state === "ended") reject(new Error(`${id} terminated prematurely`));
        else return;
        this.#watchers.delete(id);
      });
    });
  }

  #use(): void {
    if (this.#waiting.length === 0) return;
    const offer = this.#offers.shift();
    if (offer === undefined) return;
    const image = this.#image === undefined ? {} : { image: this.#image };
    const tasks = this.#waiting.map(({ id, command }) =>
      taskInfo(id, { id, cpus: CPUS, mem: MEM, command, ...image }, offer),
    );
    this.#waiting = [];
    void this.#framework.accept([offer], [{ type: "LAUNCH", launch: { task_infos: tasks } }], 0);
  }
}
