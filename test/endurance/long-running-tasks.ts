// A framework with long-running tasks that must survive every fault.
import { Framework, hasEnded, type OfferConstraint, runTasks } from "../../src/frameworks/sdk/index.ts";

const RECONCILE_MS = 1_000;
const RECONCILIATIONS_MAX = 60;

export interface LongRunningTasksOptions {
  readonly masters: readonly string[];
  readonly name: string;
  readonly count: number;
  /** Selects the agents. */
  readonly where: OfferConstraint;
}

export class LongRunningTasks {
  readonly framework: Framework;
  readonly violations: string[] = [];
  readonly #options: LongRunningTasksOptions;
  readonly #running = new Set<string>();

  constructor(options: LongRunningTasksOptions) {
    this.#options = options;
    const { masters, name, where } = options;
    this.framework = new Framework({ masters, name, offerConstraints: { "*": [[where]] } });
  }

  async start(): Promise<void> {
    const { name, count } = this.#options;
    await this.framework.start();
    const requests = Array.from({ length: count }, (_, i) => ({
      id: `${name}-${i}`,
      cpus: 0.01,
      mem: 1,
      command: "exec sleep 100000",
    }));
    const onUpdate = (taskId: string, status: Parameters<typeof hasEnded>[0]): void => {
      if (status.state === "TASK_RUNNING") this.#running.add(taskId);
      if (this.#running.has(taskId) && hasEnded(status))
        this.violations.push(`${taskId} is ${status.state} ${status.message ?? ""}`);
    };
    runTasks(this.framework, requests, { onUpdate }).catch(({ code, message }) => {
      if (code !== "stopped") this.violations.push(`${name}: ${message}`);
    });
  }

  get name(): string {
    return this.#options.name;
  }

  get running(): number {
    return this.#running.size;
  }

  areAllRunning(): boolean {
    return this.#running.size === this.#options.count;
  }

  /** Returns the tasks that reconciliation does not report as running. */
  async missing(): Promise<readonly string[]> {
    const missing = new Set(this.#running);
    const onUpdate = (status: Parameters<typeof hasEnded>[0]): void => {
      if (status.state === "TASK_RUNNING") missing.delete(status.task_id.value);
    };
    this.framework.on("update", onUpdate);
    for (let tries = 0; tries < RECONCILIATIONS_MAX && missing.size > 0; tries++) {
      await this.framework.reconcile().catch(() => undefined);
      await new Promise((resolve) => setTimeout(resolve, RECONCILE_MS));
    }
    this.framework.off("update", onUpdate);
    return [...missing];
  }
}
