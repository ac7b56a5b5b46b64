// Responds to health checks, readiness checks and usage queries according to the behavior of the simulated containers.
import type { CheckOutcome } from "../agents/checks/outcome.ts";
import type { ServerProbe } from "../agents/checks/probe.ts";
import type { TaskUsage } from "../contract/usage/frames.ts";
import { USAGE_FINE_STEP_MS } from "../contract/usage/limits.ts";
import type { Prober } from "../frameworks/services/checks/prober.ts";
import { pathInId } from "../kernel/built-in/task-ids.ts";
import { delay } from "../kernel/concurrency/timers.ts";
import type { Clock } from "../kernel/ports.ts";
import type { EventLoop } from "./virtual/event-loop.ts";
import type { SimNetwork } from "./virtual/sim-network.ts";
import type { SimContainer } from "./virtual/sim-runtime.ts";

const HTTP_STATUS = { healthy: 200, unhealthy: 503 } as const;
const REFUSED = "connection refused";
const MEGABYTE = 1_024 * 1_024;

export class TaskProbes {
  readonly #loop: EventLoop;
  readonly #network: SimNetwork;
  /** By task id. A container that lost power stays, because probes of it time out instead of being refused. */
  readonly #containers = new Map<string, SimContainer>();

  constructor(loop: EventLoop, network: SimNetwork) {
    this.#loop = loop;
    this.#network = network;
  }

  add(container: SimContainer): void {
    if (container.spec.inside === undefined) this.#containers.set(container.taskId, container);
  }

  remove(container: SimContainer): void {
    if (this.#containers.get(container.taskId) === container) this.#containers.delete(container.taskId);
  }

  /** `closed`: the container has ended or is not ready yet. */
  conditionOf(container: SimContainer | undefined): "closed" | "healthy" | "unhealthy" {
    if (container?.life.alive !== true) return "closed";
    const { readyMs = 0, isHealthy } = container.behavior;
    const ageMs = (this.#loop.now - container.startedAt) / 1_000;
    if (ageMs < readyMs) return "closed";
    return (isHealthy?.(ageMs) ?? true) ? "healthy" : "unhealthy";
  }

  isRunning(taskId: string): boolean {
    return this.#containers.get(taskId)?.life.alive === true;
  }

  /** Whether the task would serve a request now. */
  isServing(taskId: string): boolean {
    const container = this.#containers.get(taskId);
    return container?.signalled === false && this.conditionOf(container) === "healthy";
  }

  probeFromAgent(container: SimContainer | undefined, { kind }: ServerProbe): CheckOutcome {
    const condition = this.conditionOf(container);
    if (kind === "tcp") return { kind, succeeded: condition === "healthy" };
    return condition === "closed"
      ? { kind: "nothing", why: REFUSED }
      : { kind, statusCode: HTTP_STATUS[condition] };
  }

  /** @param host the machine that sends the probes */
  forScheduler(host: string, clock: Clock): Prober {
    return async ({ protocol, timeoutMs }, taskId = "") => {
      const container = this.#containers.get(taskId);
      if (container !== undefined && !this.#network.connects(host, container.machine)) {
        await delay(clock, timeoutMs);
        return { kind: "failed", error: `no response within ${timeoutMs / 1_000} s`, isHostSilent: true };
      }
      const condition = this.conditionOf(container);
      if (protocol !== "TCP" && condition !== "closed")
        return { kind: "status", status: HTTP_STATUS[condition] };
      return condition === "healthy" ? { kind: "connected" } : { kind: "failed", error: REFUSED };
    };
  }

  /** The latest sample of each of the service's tasks whose behavior states a usage. */
  usageOf(service: string, wallMs: number): Readonly<Record<string, TaskUsage>> {
    const samples = [...this.#containers.values()].flatMap(({ taskId, life, behavior, spec: { limits } }) => {
      if (!life.alive || behavior.usage === undefined || pathInId("services", taskId) !== service) return [];
      const { cpus = 0, mem = 0 } = behavior.usage();
      const sample: TaskUsage = {
        fromMs: wallMs - USAGE_FINE_STEP_MS,
        cpusUsed: cpus,
        cpusAllocated: limits.cpuMillis / 1_000,
        memUsed: mem,
        memAllocated: (limits.softMemoryBytes ?? limits.memoryBytes) / MEGABYTE,
      };
      return [[taskId, sample] as const];
    });
    return Object.fromEntries(samples);
  }
}
