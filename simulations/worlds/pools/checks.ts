// What must hold in the pools world. The checks look at the cloud's machines themselves, and not at the leader's records of them.
import type { SimulatedPool } from "../../../src/testkit/pools/simulated-pool.ts";
import type { Cluster } from "../../../src/testkit/types.ts";
import { type Check, createCheck } from "../../checkers/check.ts";
import { FOREIGN, type MisbehavingCloud } from "./cloud.ts";
import { DAEMON, MAX, type Work } from "./work.ts";

const check: Check = createCheck("pools-leak-and-lose-nothing");
/** A backoff, the loss of a machine and the wait for a gang may follow one another. */
const SETTLE_MS = 45 * 60_000;

interface Parts {
  readonly cluster: Cluster;
  readonly pool: SimulatedPool;
  readonly cloud: MisbehavingCloud;
  readonly work: Work;
}

type Finding = readonly [message: string, subject: string];

export class Checks {
  /** The machines with data whose deletion an operator has asked for. */
  readonly released = new Set<string>();
  readonly #parts: Parts;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  hasData(name: string): boolean {
    return (this.#parts.pool.servers.get(name)?.volumes.dirs.size ?? 0) > 0;
  }

  /** Returns the check, because the runner would take an exception for a failure of the cloud. */
  deletion(name: string): () => void {
    const tasks = this.#tasksOn(name);
    const losesData = this.hasData(name) && !this.released.has(name);
    return () => {
      check(!FOREIGN.includes(name), "a foreign machine is deleted", () => ({ name }));
      check(!losesData, "a machine with data is deleted", () => ({ name }));
      check(tasks.length === 0, "a busy machine is deleted", () => ({ name, tasks }));
    };
  }

  /** The pool may replace what the lists hide. @param extra 1 if the cluster can lose all of its agents */
  size(extra: number): void {
    const { pool, cloud } = this.#parts;
    const names = [...pool.servers.keys()].filter((name) => !cloud.omitted.has(name));
    const most = MAX + (names.some((name) => cloud.lost.has(name)) ? extra : 0);
    check(names.length <= most, "the cloud has more machines than the maximum", () => ({ names }));
  }

  async membersStartApart(): Promise<void> {
    const { cluster } = this.#parts;
    await cluster.until(() => cluster.service("/db").running === cluster.service("/db").instances);
    const { agents } = cluster.service("/db");
    check(new Set(agents).size === agents.length, "members share a machine", () => ({ agents }));
  }

  /** Waits until all work that the pool could serve has started, and each machine has a true reason. */
  async settle(): Promise<void> {
    const { cluster } = this.#parts;
    const endMs = cluster.now() + SETTLE_MS;
    let finding = this.#find();
    for (; finding !== undefined && cluster.now() < endMs; finding = this.#find()) await cluster.run(10_000);
    const details = () => ({ subject: finding?.[1], pool: cluster.pool("batch"), queue: cluster.queue() });
    check(finding === undefined, finding?.[0] ?? "", details);
  }

  #find(): Finding | undefined {
    const waiting = this.#waitingService() ?? this.#waitingJob();
    if (waiting !== undefined) return ["work that the pool could serve has not started", waiting];
    const { machines, problems, hasRunner } = this.#parts.cluster.pool("batch");
    const { pool, cloud } = this.#parts;
    const idle = pool.servers.keys().find((name) => !this.hasData(name) && !this.#isBusy(name));
    if (idle !== undefined) return ["a machine without work or data is paid for", idle];
    const unexplained = pool.servers
      .keys()
      .find((name) => !machines.some((each) => each.name === name && each.reason));
    if (unexplained !== undefined) return ["a machine is paid for without a stated reason", unexplained];
    const lost = machines.filter(({ name }) => cloud.lost.has(name)).map(({ name }) => name);
    const unreported = lost.find((name) => !problems.some((text) => text.includes(name)));
    if (unreported !== undefined) return ["a lost machine is no problem", unreported];
    const stale = problems.find((text) => !lost.some((name) => text.includes(name)));
    if (stale !== undefined || !hasRunner) return ["a problem remains", stale ?? "no runner"];
    return undefined;
  }

  /** A full pool excuses a service, because each machine must also have work or data. */
  #waitingService(): string | undefined {
    const { cluster, pool, cloud, work } = this.#parts;
    const working = [...pool.servers.keys()].filter((name) => this.#isBusy(name) || this.hasData(name));
    return work.services.keys().find((path) => {
      const { running, instances } = cluster.service(path);
      return running < instances && working.length < MAX && !(work.hasVolume(path) && cloud.lost.size > 0);
    });
  }

  /** A job may wait for the machines that services, data and endless jobs keep, and for its task on a lost machine with data. */
  #waitingJob(): string | undefined {
    const { cluster, pool, cloud, work } = this.#parts;
    const isOf = (task: string, id: string) => new RegExp(`^${id}\\D`).test(task);
    const ending = work.jobs.filter(({ isEndless }) => !isEndless);
    const isKept = (name: string) =>
      this.hasData(name) || this.#workOn(name).some((task) => !ending.some(({ id }) => isOf(task, id)));
    const free = MAX - [...pool.servers.keys()].filter(isKept).length;
    const stranded = cluster
      .tasks({ state: "TASK_UNREACHABLE" })
      .filter(({ agent }) => cloud.lost.has(agent));
    return ending.find(
      ({ id, machines }) =>
        cluster.job(id).active > 0 && machines <= free && !stranded.some((task) => isOf(task.id, id)),
    )?.id;
  }

  #isBusy(name: string): boolean {
    return this.#workOn(name).length > 0;
  }

  #workOn(name: string): readonly string[] {
    return this.#tasksOn(name).filter((task) => !task.startsWith(DAEMON.slice(1)));
  }

  #tasksOn(name: string): readonly string[] {
    const containers = this.#parts.pool.servers.get(name)?.runtime.running() ?? [];
    return containers.map(({ taskId }) => taskId);
  }
}
