// The faults of the Ceph world, and the traps that inject them at a step of the protocol. Each fault ends by itself.
import { assertDefined } from "../../../src/kernel/assert.ts";
import type { Random } from "../../../src/kernel/ports.ts";
import { between } from "../../../src/kernel/random.ts";
import type { Machine } from "../../../src/testkit/machines/machine.ts";
import type { CephStep } from "../../../src/testkit/virtual/sim-ceph.ts";
import type { ClusterWorld } from "../../../src/testkit/world.ts";
import type { CephChecker } from "../../checkers/ceph.ts";
import { type Backup, restoreBackup, takeBackup } from "../../faults/restore.ts";
import type { CephFault, Trap } from "./options.ts";

const SHORT_MS = [100, 8_000] as const;
/** Some end during the next agent's takeover, and most after it. */
const LONG_MS = [30_000, 110_000] as const;
/** Some end during the failover. */
const STALL_MS = [40_000, 180_000] as const;
const LIFE = { name: "faults", alive: true };
/** A holder repeats these while nothing happens. */
const PERIODIC: readonly CephStep["name"][] = ["inspect", "isFenced", "probe"];
/** These use a client of their own, which no fence stops. */
const COMMANDS: readonly CephStep["name"][] = ["create", "grow", "remove", "setMetadata", "fence"];

export class CephFaults {
  readonly situations: Record<string, number> = {};
  traps: readonly Trap[] = [];
  /** Without one, the fault "restore" does nothing. */
  backup: Backup | null = null;
  /** The faults that have not ended. */
  active = 0;
  readonly #world: ClusterWorld;
  readonly #checker: CephChecker;
  readonly #random: Random;

  constructor(world: ClusterWorld, checker: CephChecker, random: Random) {
    this.#world = world;
    this.#checker = checker;
    this.#random = random;
    world.ceph.intercept = (step, apply) => this.#intercept(step, () => checker.observe(step, apply));
    world.network.watch = (from, _to, frame) => {
      const isClaim = from.startsWith("a") && Buffer.from(frame).includes("formerAddress");
      const trap = isClaim ? this.#spring("claim") : undefined;
      // The commit takes a few milliseconds.
      if (trap) this.after(trap.isAfter ? between(random, 1, 12) : 0, () => this.inject(trap.fault, from));
    };
  }

  async backUp(): Promise<void> {
    const world = this.#world;
    for (this.backup = null; this.backup === null; await world.operator.pause())
      this.backup = await takeBackup(
        world.masters,
        world.leader()?.master?.status().commitIndex ?? 0,
        this.#random,
      );
  }

  inject(fault: CephFault, name: string): void {
    const { agents, network, builtIns, trace, ceph } = this.#world;
    const machine = assertDefined(
      agents.find((each) => each.name === name),
      "agent",
    );
    const [shortMs, longMs] = [between(this.#random, ...SHORT_MS), between(this.#random, ...LONG_MS)];
    const stallMs = between(this.#random, ...STALL_MS);
    const mounts = [...ceph.clients].filter((each) => each.machine === name && each.isMounted);
    const injectors: Record<CephFault, () => void> = {
      "power loss": () => this.#takeDown(machine, "losePower", longMs),
      reboot: () => this.#takeDown(machine, "losePower", shortMs),
      "agent crash": () => this.#takeDown(machine, "kill", longMs),
      "agent restart": () => this.#takeDown(machine, "kill", shortMs),
      "leader change": () => this.#takeDown(this.#world.leader(), "kill", shortMs),
      "services crash": () => this.#takeDown(builtIns.active, "kill", shortMs),
      freeze: () => {
        machine.pause(longMs);
        this.after(longMs, () => undefined);
      },
      // The machine still reaches Ceph.
      partition: () => this.after(longMs, network.partition(new Set([name]))),
      "no route to Ceph": () => this.#cutOff([machine], stallMs),
      "Ceph outage": () => this.#cutOff(agents, stallMs),
      "stalled client": () => this.#change(mounts[0], { isStalled: true }, { isStalled: false }, stallMs),
      "full pool": () => this.#change(ceph, { space: "full" }, { space: "available" }, stallMs),
      "file system error": () =>
        this.#change(ceph.images.get(mounts[0]?.image ?? ""), { errors: "repairable" }, {}, shortMs),
      restore: () => this.#restore(shortMs),
      "late step": () => undefined,
    };
    trace.line("faults", `${fault} at ${name}`);
    this.#checker.readHolders();
    injectors[fault]();
  }

  after(delayMs: number, end: () => void): void {
    this.active += 1;
    this.#world.loop.schedule(delayMs * 1_000, LIFE, () => {
      this.active -= 1;
      end();
    });
  }

  async #intercept<Value>(step: CephStep, apply: () => Value): Promise<Value> {
    const trap = PERIODIC.includes(step.name) || this.#isCheck(step) ? undefined : this.#spring(step.name);
    if (trap === undefined) return apply();
    const attempt = () => {
      const outcome = (async () => apply())();
      outcome.catch(() => undefined);
      return outcome;
    };
    const outcome = trap.isAfter ? attempt() : undefined;
    this.inject(trap.fault, step.machine);
    const timesOut = trap.fault === "late step" || this.#world.ceph.cutOff.has(step.machine);
    if ((timesOut || !step.life.alive) && !trap.isAfter && COMMANDS.includes(step.name))
      this.after(between(this.#random, 0, LONG_MS[1]), attempt);
    // A frozen process continues when it wakes up, and a dead one never does.
    await new Promise<void>((resolve) => void this.#world.loop.schedule(0, step.life, resolve));
    if (timesOut) throw new Error("Ceph did not respond");
    return await (outcome ?? attempt());
  }

  /** The leader's checks run on agents without a volume, and would use up the traps before the takeover. */
  #isCheck({ name, machine, subject }: CephStep): boolean {
    if (name === "space" || name === "sample" || subject === "tepui-check") return true;
    const volumes = [...(this.#world.leader()?.master?.state().namedVolumes.values() ?? [])];
    return volumes.some(({ rbd, hostname }) => rbd?.isStalled && hostname !== machine);
  }

  #spring(step: string): Trap | undefined {
    const [trap, ...later] = this.traps;
    if (trap === undefined) return undefined;
    this.traps = trap.skips > 0 ? [{ ...trap, skips: trap.skips - 1 }, ...later] : later;
    if (trap.skips > 0) return undefined;
    for (const each of [`a fault at the step ${step}`, `${trap.fault} at a step`])
      this.situations[each] = (this.situations[each] ?? 0) + 1;
    return trap;
  }

  #takeDown(machine: Machine | undefined, how: "kill" | "losePower", durationMs: number): void {
    machine?.[how]();
    this.after(durationMs, () => machine?.start());
  }

  #change<Part extends object>(
    part: Part | undefined,
    during: Partial<Part>,
    afterwards: Partial<Part>,
    durationMs: number,
  ): void {
    if (part === undefined) return;
    Object.assign(part, during);
    this.after(durationMs, () => Object.assign(part, afterwards));
  }

  #cutOff(machines: readonly Machine[], durationMs: number): void {
    const { cutOff } = this.#world.ceph;
    for (const { name } of machines) {
      cutOff.add(name);
      this.after(durationMs, () => cutOff.delete(name));
    }
  }

  #restore(durationMs: number): void {
    const { masters } = this.#world;
    if (this.backup === null) return;
    this.#checker.beforeRestore();
    restoreBackup(masters, this.backup);
    for (const machine of masters) this.after(durationMs, () => machine.start());
  }
}
