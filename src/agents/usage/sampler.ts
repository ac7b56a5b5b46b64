// Measures the running tasks, and turns their CPU counters into rates.

import { USAGE_FINE_STEP_MS } from "../../contract/usage/limits.ts";
import { delay } from "../../kernel/concurrency/timers.ts";
import type { ContainerId } from "../../kernel/ids.ts";
import type { Clock } from "../../kernel/ports.ts";
import { type ContainerRecord, isTerminal } from "../checkpoints/records.ts";
import { gpuUsageByTask, type MeasuredState } from "../gpus/readings.ts";
import type { AgentState } from "../views/agent-state.ts";
import type { SampledTask, TaskSample } from "./sample-log.ts";
import { describeTask } from "./workloads.ts";

export type SampledState = Pick<AgentState, "frameworks"> & MeasuredState;

export interface UsageReading {
  /** Since the container started. */
  readonly cpuSeconds: number;
  readonly memBytes: number;
}

/** Returns the function that measures a container, which resolves to null once the container is gone. */
export type OpenMeter = (id: ContainerId, pid: number) => () => Promise<UsageReading | null>;

interface Meter {
  readonly read: ReturnType<OpenMeter>;
  previous: { readonly cpuSeconds: number; readonly atMs: number } | null;
}

const BYTES_PER_MB = 1024 * 1024;
/** The sampler yields to the event loop after this many containers. */
const BATCH_SIZE = 50;

export class Sampler {
  readonly #clock: Clock;
  readonly #openMeter: OpenMeter;
  readonly #meters = new WeakMap<ContainerRecord, Meter>();

  constructor(clock: Clock, openMeter: OpenMeter) {
    this.#clock = clock;
    this.#openMeter = openMeter;
  }

  /** Returns the means since the previous call. A new container's CPU time so far is attributed to one step. */
  async sample(state: SampledState): Promise<readonly TaskSample[]> {
    const running = [...state.containers.values()].filter(({ phase, pid }) => phase === "running" && pid > 0);
    const batches: (readonly TaskSample[])[][] = [];
    for (let i = 0; i < running.length; i += BATCH_SIZE) {
      if (i > 0) await delay(this.#clock, 0);
      const batch = running.slice(i, i + BATCH_SIZE);
      batches.push(await Promise.all(batch.map((container) => this.#sampleContainer(state, container))));
    }
    return batches.flat(2);
  }

  /** The tasks of a custom executor share its usage in proportion to their allocations. */
  async #sampleContainer(state: SampledState, container: ContainerRecord): Promise<readonly TaskSample[]> {
    const tasks = liveTasks(state, container);
    // An executor between tasks is measured too, so that its next task is not charged for that time.
    if (tasks.length === 0 && container.executor === null) return [];
    const usage = await this.#measure(container);
    if (usage === null) return [];
    const portion = (resource: "cpus" | "mem") => {
      const total = tasks.reduce((sum, task) => sum + task[resource], 0);
      return (task: SampledTask) => usage[resource] * (total > 0 ? task[resource] / total : 1 / tasks.length);
    };
    const [cpusOf, memOf] = [portion("cpus"), portion("mem")];
    const gpus = gpuUsageByTask(state, container.containerId);
    return tasks.map((task) => ({
      task,
      share: 1,
      cpus: cpusOf(task),
      mem: memOf(task),
      gpus: gpus.get(task.taskId),
    }));
  }

  async #measure(container: ContainerRecord): Promise<{ cpus: number; mem: number } | null> {
    const { containerId, pid } = container;
    const meter = this.#meters.get(container) ?? { read: this.#openMeter(containerId, pid), previous: null };
    this.#meters.set(container, meter);
    const reading = await meter.read().catch(() => null);
    if (reading === null) return null;
    const atMs = this.#clock.monotonicMs();
    const previous = meter.previous ?? { cpuSeconds: 0, atMs: atMs - USAGE_FINE_STEP_MS };
    meter.previous = { cpuSeconds: reading.cpuSeconds, atMs };
    // The kernel counts in ticks, which would distort the rate over a very short interval.
    const seconds = Math.max(1, (atMs - previous.atMs) / 1_000);
    const cpus = Math.max(0, reading.cpuSeconds - previous.cpuSeconds) / seconds;
    return { cpus, mem: reading.memBytes / BYTES_PER_MB };
  }
}

export function liveTasks(
  state: Pick<SampledState, "frameworks" | "tasks" | "tasksOf">,
  { containerId }: ContainerRecord,
): readonly SampledTask[] {
  return [...(state.tasksOf.get(containerId) ?? [])].flatMap((key) => {
    const task = state.tasks.get(key);
    const framework = task && state.frameworks.get(task.frameworkId);
    return task === undefined || framework === undefined || isTerminal(task.state)
      ? []
      : [describeTask(task, framework)];
  });
}
