// The work of the pools world: jobs, gangs, and services with each kind of constraint.
import type { Random } from "../../../src/kernel/ports.ts";
import { between, chance, pick } from "../../../src/kernel/random.ts";
import type { Cluster } from "../../../src/testkit/types.ts";

export const MAX = 5;
export const MACHINE_CPUS = 4;
/** The every-agent service, which keeps no machine. */
export const DAEMON = "/exporter";
const DAEMON_CPUS = 0.25;
/** This leaves no room for anything but the every-agent service. */
const WHOLE_CPUS = MACHINE_CPUS - DAEMON_CPUS;
const IN_POOL = ["tepui.pool", "IS", "batch"];

export interface Job {
  readonly id: string;
  /** How many empty machines it needs at once. */
  readonly machines: number;
  readonly isEndless: boolean;
}

export class Work {
  readonly jobs: Job[] = [];
  /** By path. */
  readonly services = new Map<string, object>();
  readonly #cluster: Cluster;
  readonly #random: Random;
  readonly #mayHaveVolumes: boolean;

  constructor(cluster: Cluster, random: Random, mayHaveVolumes: boolean) {
    this.#cluster = cluster;
    this.#random = random;
    this.#mayHaveVolumes = mayHaveVolumes;
  }

  /** A service with a volume waits for the volume's machine. */
  hasVolume(path: string): boolean {
    return "container" in (this.services.get(path) ?? {});
  }

  async startDaemon(): Promise<void> {
    const daemon = { id: DAEMON, cmd: "serve", cpus: DAEMON_CPUS, labels: { TEPUI_EVERY_AGENT: "true" } };
    await this.#cluster.apply(daemon, { wait: false });
  }

  startDatabase(members: number): Promise<void> {
    const container = { type: "MESOS", volumes: [{ name: "data", containerPath: "data" }] };
    const labels = { TEPUI_MEMBERS: "true" };
    const storage = this.#mayHaveVolumes && { container };
    return this.#put("/db", { cpus: 0.5, instances: members, labels, constraints: [IN_POOL], ...storage });
  }

  /** A job without a time limit keeps one machine, so a gang that needs all of them never starts. */
  async blockGang(): Promise<void> {
    await this.#runJob({ cpus: WHOLE_CPUS, instances: 1, seconds: 1_000_000 });
    await this.#cluster.until(() => this.#cluster.containers().some(({ task }) => task.startsWith("j0")));
    await this.#runJob({ cpus: WHOLE_CPUS, instances: MAX, seconds: 30, gang: true });
  }

  act(): Promise<void> {
    const random = this.#random;
    if (chance(random, 1 / 5)) return this.scaleWeb(between(random, 0, 3));
    if (chance(random, 1 / 5)) {
      const constraints = [IN_POOL, ["hostname", "UNIQUE"]];
      return this.#put("/apart", { cpus: 0.5, instances: between(random, 0, 2), constraints });
    }
    const instances = between(random, 1, 3);
    const gang = instances > 1 && chance(random, 1 / 2);
    return this.#runJob({
      cpus: pick(random, [1, 1.5, WHOLE_CPUS]),
      instances,
      seconds: between(random, 5, 90),
      gang,
    });
  }

  scaleWeb(instances: number): Promise<void> {
    return this.#put("/web", { cpus: 1.5, instances });
  }

  async stopServices(): Promise<void> {
    for (const [path, fields] of this.services) await this.#put(path, { ...fields, instances: 0 });
  }

  async #put(id: string, fields: object): Promise<void> {
    this.services.set(id, fields);
    await this.#cluster.apply({ id, cmd: "serve", ...fields }, { wait: false, force: true });
  }

  async #runJob({ seconds, ...run }: { cpus: number; instances: number; seconds: number; gang?: boolean }) {
    const id = `j${this.jobs.length}`;
    const machines = run.gang ? Math.ceil(run.instances / Math.floor(WHOLE_CPUS / run.cpus)) : 1;
    this.jobs.push({ id, machines, isEndless: seconds > 3_600 });
    await this.#cluster.apply({ id, run: { cmd: `sleep ${seconds}`, mem: 64, ...run } });
    await this.#cluster.startJob(id);
  }
}
