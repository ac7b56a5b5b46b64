// @ts-check
// A work queue: retries each item until it succeeds, and never runs two tasks for one item at the same time.
import { amountOf, Framework, hasEnded, taskInfo } from "@tepui/sdk";

const CPUS = 0.1;
const MEM = 32; // megabytes

/** @typedef {{ readonly id: string, readonly command: string }} Item */

export class Queue {
  /** Ids of items that have succeeded. @type {string[]} */
  done = [];
  /** @type {{ readonly item: Item, readonly attempt: number }[]} */
  #pending;
  /** Keyed by task id. @type {Map<string, { readonly item: Item, readonly attempt: number }>} */
  #running = new Map();
  #framework;

  /** @param {import("@tepui/sdk").FrameworkOptions} options @param {readonly Item[]} items */
  constructor(options, items) {
    this.#pending = items.map((item) => ({ item, attempt: 1 }));
    this.#framework = new Framework(options)
      .on("subscribed", () => this.#onSubscribed())
      .on("offers", (offers) => this.#onOffers(offers))
      .on("update", (status) => this.#onUpdate(status));
  }

  /** Resolves when the framework has subscribed. */
  start() {
    return this.#framework.start();
  }

  /** @param {{ readonly teardown?: boolean }} [options] `teardown` also kills the tasks */
  stop(options) {
    return this.#framework.stop(options);
  }

  /** Reconciles after every subscription, because a launch may have been lost with the connection. */
  async #onSubscribed() {
    if (this.#running.size > 0) await this.#framework.reconcile([...this.#running.keys()]);
  }

  /** @param {readonly import("@tepui/sdk").Offer[]} offers */
  async #onOffers(offers) {
    for (const offer of offers) {
      const capacity = Math.floor(Math.min(amountOf(offer, "cpus") / CPUS, amountOf(offer, "mem") / MEM));
      const tasks = this.#pending.splice(0, capacity).map((run) => {
        const id = `${run.item.id}.${run.attempt}`;
        this.#running.set(id, run);
        return taskInfo(id, { id, cpus: CPUS, mem: MEM, command: run.item.command }, offer);
      });
      if (tasks.length === 0) await this.#framework.decline([offer]);
      else await this.#framework.accept([offer], [{ type: "LAUNCH", launch: { task_infos: tasks } }]);
    }
  }

  /** @param {import("@tepui/sdk").TaskStatus} status */
  #onUpdate(status) {
    const id = status.task_id.value;
    const run = this.#running.get(id);
    // TASK_UNREACHABLE is not terminal: the agent may come back with the task still running.
    if (run === undefined || !hasEnded(status)) return;
    this.#running.delete(id);
    if (status.state === "TASK_FINISHED") this.done.push(run.item.id);
    else this.#pending.push({ item: run.item, attempt: run.attempt + 1 });
  }
}
