// A fake machine whose containers outlive its agents. A container's command scripts its behavior:
// - `run`: runs until it is signaled
// - `stubborn`: runs until SIGKILL
// - `exit:<code>`, `exit:<code>:<ms>`: exits immediately, or after a delay
// - `oom`: is killed by the memory limit
// - `fail:<code>`: fails to launch
// - `slow:<ms>`: takes that long to launch, then runs
// - `pull:<ms>`: like `slow`, but releases its launch slot meanwhile
// - `undying:<ms>`: like `slow`, but ignores all signals, as in uninterruptible sleep

import {
  type ContainerExit,
  type ContainerLimits,
  type ContainerSpec,
  type Runtime,
  RuntimeFailure,
  type RuntimeFailureCode,
  type RuntimeName,
  type VolumeMount,
  type WithoutSlot,
} from "../../../../src/agents/runtime.ts";
import { asId, type ContainerId } from "../../../../src/kernel/ids.ts";
import type { VirtualClock } from "./virtual-clock.ts";

interface Container {
  readonly spec: ContainerSpec;
  readonly pid: number;
  exit: ContainerExit | null;
  watcher: ((exit: ContainerExit) => void) | null;
}

/** The usage reported for every running container. */
const USAGE = { timestamp: 1, cpus_user_time_secs: 0.5, mem_rss_bytes: 1_000, processes: 1 };

const never = new Promise<never>(() => undefined);

export class ScriptedMachine {
  readonly clock: VirtualClock;
  readonly containers = new Map<ContainerId, Container>();
  /** Every container that ever ran, in order. */
  readonly launched: ContainerSpec[] = [];
  readonly pods: ContainerSpec[] = [];
  /** The GPU updates applied to running executors, in order. */
  readonly gpuUpdates: (readonly string[])[] = [];
  /** The volumes attached to running containers, in order. */
  readonly attached: VolumeMount[] = [];
  /** If set, attaching volumes fails with this message. */
  attachFailure: string | null = null;
  /** If set, launches fail after their pull. */
  launchFailure: Error | null = null;
  readonly resized: (ContainerLimits & { readonly id: ContainerId })[] = [];
  readonly signals: { readonly id: ContainerId; readonly signal: string; readonly atMs: number }[] = [];
  /** How long recovering a container takes. */
  recoveryMs = 0;
  /** The disk usage reported for every container. */
  diskBytes = 0;
  diskUsage = (_spec: ContainerSpec): number | Promise<number> => this.diskBytes;
  /** The OOM kills reported for every container. If undefined when an agent starts, its runtime counts none. */
  oomKills: number | undefined;
  memoryGuard: Runtime["memoryGuard"];
  #nextPid = 100;

  constructor(clock: VirtualClock) {
    this.clock = clock;
  }

  /** Returns the runtime as one agent process sees it. */
  runtime(isAlive: () => boolean, name: RuntimeName = "process"): Runtime {
    let handler: (exit: ContainerExit) => void = () => undefined;
    const report = (exit: ContainerExit) => {
      if (isAlive()) handler(exit);
    };
    const whileAlive = <Value>(work: () => Value | Promise<Value>): Promise<Value> =>
      isAlive() ? Promise.resolve().then(work) : never;
    return {
      name,
      memoryGuard: this.memoryGuard,
      start: (onExit) =>
        whileAlive(() => {
          handler = onExit;
        }),
      launch: (spec, withoutSlot = (work) => work()) =>
        whileAlive(async () => {
          await this.#pull(spec, withoutSlot);
          return await this.#launch(spec, isAlive, report);
        }),
      updateGpus: (spec) => whileAlive(() => void this.gpuUpdates.push(spec.gpus?.devices ?? [])),
      preparePod: (spec) => whileAlive(() => void this.pods.push(spec)),
      attach: (_spec, volumes) => whileAlive(() => this.#attach(volumes)),
      recover: (id) => whileAlive(() => this.#recover(id, report)),
      resize: (id, _pid, limits) => whileAlive(() => void this.resized.push({ id, ...limits })),
      inspect: (id) => whileAlive(() => (this.containers.get(id)?.exit === null ? "running" : "ended")),
      statistics: (id) => whileAlive(() => (this.containers.get(id)?.exit === null ? USAGE : null)),
      signal: (id, signal) => whileAlive(() => this.#signal(id, signal)),
      diskUsage: (spec) => whileAlive(() => this.diskUsage(spec)).then((bytes) => bytes),
      ...(this.oomKills !== undefined && { oomKills: () => this.oomKills ?? 0 }),
      remove: (id) => whileAlive(() => this.#remove(id)),
      list: () => whileAlive(() => [...this.containers.keys()]),
      stop: () => whileAlive(() => undefined),
    };
  }

  /** Makes a running container exit. */
  exit(id: ContainerId, waitStatus: number, overrides: Partial<ContainerExit> = {}): void {
    const container = this.containers.get(id);
    if (container === undefined || container.exit !== null) return;
    container.exit = { id, waitStatus, outOfMemory: Boolean(this.oomKills), ...overrides };
    container.watcher?.(container.exit);
  }

  /** Simulates a reboot, after which the runtime knows no containers. */
  forgetAll(): void {
    this.containers.clear();
  }

  #attach(volumes: readonly VolumeMount[]): void {
    if (this.attachFailure !== null) throw new RuntimeFailure("volume-unavailable", this.attachFailure);
    this.attached.push(...volumes);
  }

  running(): readonly ContainerId[] {
    return [...this.containers].filter(([, { exit }]) => exit === null).map(([id]) => id);
  }

  async #pull(spec: ContainerSpec, withoutSlot: WithoutSlot): Promise<void> {
    const [verb, ms] = (spec.argv.at(-1) ?? "").split(":");
    if (verb !== "pull") return;
    await withoutSlot(() => new Promise<void>((done) => this.clock.after(Number(ms), done)));
  }

  async #launch(spec: ContainerSpec, isAlive: () => boolean, report: (exit: ContainerExit) => void) {
    const [verb = "", first = "", second] = (spec.argv.at(-1) ?? "").split(":");
    if (this.launchFailure !== null) throw this.launchFailure;
    if (verb === "fail") throw new RuntimeFailure(first as RuntimeFailureCode, `scripted ${first}`);
    if (verb === "slow" || verb === "undying")
      await new Promise<void>((done) => this.clock.after(Number(first), done));
    if (!isAlive()) return never;
    this.launched.push(spec);
    const pid = this.#nextPid++;
    this.containers.set(spec.id, { spec, pid, exit: null, watcher: report });
    if (verb === "oom")
      this.clock.after(1, () =>
        this.exit(spec.id, 9, { outOfMemory: true, peakMemoryBytes: spec.limits.memoryBytes }),
      );
    if (verb === "exit" && second === undefined) this.exit(spec.id, Number(first) * 256);
    else if (verb === "exit") this.clock.after(Number(second), () => this.exit(spec.id, Number(first) * 256));
    return { id: spec.id, pid };
  }

  async #recover(id: ContainerId, report: (exit: ContainerExit) => void) {
    if (this.recoveryMs > 0) await new Promise<void>((done) => this.clock.after(this.recoveryMs, done));
    const container = this.containers.get(id);
    if (container === undefined) return "gone" as const;
    container.watcher = report;
    const { exit } = container;
    if (exit !== null) this.clock.after(0, () => report(exit));
    return { id, pid: container.pid };
  }

  #signal(id: ContainerId, signal: "SIGTERM" | "SIGKILL"): void {
    this.signals.push({ id, signal, atMs: this.clock.monotonicMs() });
    const stubborn = this.containers.get(id)?.spec.argv.at(-1)?.startsWith("stubborn") === true;
    if (signal === "SIGTERM" && stubborn) return;
    if (this.containers.get(id)?.spec.argv.at(-1)?.startsWith("undying") === true) return;
    this.exit(id, signal === "SIGTERM" ? 15 : 9);
  }

  #remove(id: ContainerId): void {
    if (this.containers.get(id)?.exit === null) return;
    this.containers.delete(id);
  }
}

export function containerId(value: string): ContainerId {
  return asId<ContainerId>(value);
}
