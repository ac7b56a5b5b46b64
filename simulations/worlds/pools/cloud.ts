// A cloud that is slow, refuses, fails after it has acted, acts after it has failed, lists wrongly, and loses machines.
import type { Cloud } from "../../../src/contract/pools/runner.ts";
import type { Random } from "../../../src/kernel/ports.ts";
import { between, chance, pick } from "../../../src/kernel/random.ts";
import type { AgentMachine } from "../../../src/testkit/machines/agent-machine.ts";
import type { SimulatedPool } from "../../../src/testkit/pools/simulated-pool.ts";

/** Servers of other users, some with names that resemble the pool's. */
export const FOREIGN = ["database", "batch-1", "batch-00000000-7"];
/** The default of `--program-timeout`. */
const HANG_MS = 120_000;

interface Ports {
  readonly pool: SimulatedPool;
  readonly random: Random;
  /** How long a creation takes, at least, while the cloud misbehaves. */
  readonly createMs: number;
  sleep(ms: number): Promise<void>;
  powerOff(machine: AgentMachine): void;
  /** Called at the moments at which a fault does the most harm. */
  onCall(verb: "create" | "delete"): void;
  beforeDeletion(name: string): void;
}

export class MisbehavingCloud implements Cloud {
  misbehaves = false;
  failures = 0;
  /** The machines that have hung or vanished. */
  readonly lost = new Set<string>();
  /** The machines that a list has omitted although they existed. */
  readonly omitted = new Set<string>();
  readonly #ports: Ports;

  constructor(ports: Ports) {
    this.#ports = ports;
  }

  /** A hung machine is still listed and paid for, and has its disk. */
  lose(name: string, how: "hangs" | "vanishes"): void {
    const { pool, powerOff } = this.#ports;
    const machine = pool.servers.get(name);
    if (!machine) return;
    this.lost.add(name);
    if (how === "hangs") powerOff(machine);
    else void pool.delete(name);
  }

  async create(name: string): Promise<void> {
    const { pool, sleep, onCall, createMs } = this.#ports;
    onCall("create");
    await this.#delay(createMs);
    const fault = this.#draw(["quota", "after", "late", "no boot"]);
    if (fault === "no boot") pool.servers.set(name, pool.servers.get(name) ?? null);
    else if (fault === "late") void sleep(30_000).then(() => pool.create(name));
    else if (fault !== "quota") await pool.create(name);
    if (fault !== undefined && fault !== "no boot") throw new Error(fault);
  }

  async delete(name: string): Promise<void> {
    const { pool, onCall, beforeDeletion } = this.#ports;
    onCall("delete");
    const fault = this.#draw(["before", "after", "ignored", "hangs"]);
    await this.#delay(fault === "hangs" ? HANG_MS : 0);
    beforeDeletion(name);
    if (fault === undefined || fault === "after") await pool.delete(name);
    if (fault !== undefined && fault !== "ignored") throw new Error(fault);
  }

  async list(): Promise<readonly string[]> {
    const names = await this.#ports.pool.list();
    await this.#delay();
    const fault = this.#draw(["fails", "foreign", "twice", "omits", "omits", "omits"], 0.4);
    if (fault === "fails") throw new Error(fault);
    if (fault === "omits") return names.filter((name) => !this.#omits(name));
    return [...names, ...(fault === "foreign" ? FOREIGN : fault === "twice" ? names : [])];
  }

  /** Nova omits the servers of a cell that is down, which are often the ones that hang. */
  #omits(name: string): boolean {
    const isOmitted = chance(this.#ports.random, this.lost.has(name) ? 0.8 : 0.1);
    if (isOmitted) this.omitted.add(name);
    return isOmitted;
  }

  #delay(slowMs = 0): Promise<void> {
    const { random, sleep } = this.#ports;
    const mostMs = this.misbehaves && chance(random, 0.2) ? 25_000 : 1_000;
    return sleep(Math.max(this.misbehaves ? slowMs : 0, between(random, 10, mostMs)));
  }

  #draw<const Fault extends string>(faults: readonly Fault[], probability = 0.25): Fault | undefined {
    const { random } = this.#ports;
    if (!this.misbehaves || !chance(random, probability)) return undefined;
    this.failures++;
    return pick(random, faults);
  }
}
