// Ends all faults in two steps. First it heals a core: a quorum of masters, some agents and frameworks, and the links
// between them. The core must converge while the rest stays broken. Then it heals everything.
import type { Random } from "../../src/kernel/ports.ts";
import { between, pick, shuffle } from "../../src/kernel/random.ts";
import type { AgentMachine } from "../../src/testkit/machines/agent-machine.ts";
import type { Machine } from "../../src/testkit/machines/machine.ts";
import type { MasterMachine } from "../../src/testkit/machines/master-machine.ts";
import type { FrameworkMachine } from "../actors/framework/machine.ts";
import { type SimOptions, TICK_MS } from "../worlds/cluster/options.ts";
import type { FaultContext } from "./cluster-faults.ts";

export interface Core {
  readonly masters: readonly MasterMachine[];
  readonly agents: readonly AgentMachine[];
  readonly frameworks: readonly FrameworkMachine[];
}

/**
 * States of a machine outside the core. deaf: it receives nothing from the core; mute: the core receives nothing from
 * it.
 */
const CONDITIONS = ["down", "cut-off", "deaf", "mute", "disk-hangs"] as const;

/** The default maximum election timeout. */
const ELECTION_MS_MAX = 2_000;
/** Time allowed for the core to converge, in addition to the timeouts in the options. */
const CORE_MS = 60_000;

/** Returns the number of ticks within which the core must converge. */
export function coreTicks({ sendTimeoutMs, raft }: SimOptions): number {
  const elections = (raft.electionMaxMs ?? ELECTION_MS_MAX) * 20;
  return Math.ceil((CORE_MS + 2 * sendTimeoutMs.high + elections) / TICK_MS);
}

/**
 * False unless a majority has intact disks. Otherwise a quorum may need the remaining members, typically during
 * bootstrap.
 */
export function mayHaveCore({ masters }: Pick<Core, "masters">): boolean {
  return masters.filter(({ damage }) => damage === "none").length > masters.length / 2;
}

/**
 * Prefers members with intact disks: they are a majority, and only they are certain to have every entry. Excludes
 * members with an empty disk, whose recovery needs all other members.
 */
export function pickCore(random: Random, { masters, agents, frameworks }: Core): Core {
  const majority = Math.floor(masters.length / 2) + 1;
  const size = between(random, majority, masters.length);
  const shuffled = shuffle(random, masters);
  const intact = shuffled.filter(({ damage }) => damage === "none");
  const others = shuffled.filter(({ damage }) => damage !== "none" && damage !== "amnesia");
  return {
    masters: [...intact, ...others].slice(0, size),
    agents: shuffle(random, agents).slice(0, between(random, 1, agents.length)),
    frameworks: shuffle(random, frameworks).slice(0, between(random, 1, frameworks.length)),
  };
}

/** Heals the core and leaves every other machine broken. */
export function healCore(context: FaultContext, core: Core): void {
  const { network, trace, masters, agents, frameworks, random } = context;
  const inside = new Set<Machine>([...core.masters, ...core.agents, ...core.frameworks]);
  trace.line("faults", `the core is healed: ${[...inside].map(({ name }) => name).join(" ")}`);
  network.healAll();
  for (const machine of inside) restore(context, machine);
  for (const machine of [...masters, ...agents, ...frameworks]) {
    if (inside.has(machine)) continue;
    machine.isAbandoned = true;
    abandon(context, core, machine, pick(random, CONDITIONS));
  }
}

/** Heals the network and the disks, and restarts every process. */
export function healAll(context: FaultContext): void {
  const { network, masters, agents, frameworks, trace } = context;
  trace.line("faults", "all is healed");
  network.healAll();
  for (const machine of [...masters, ...agents, ...frameworks]) {
    machine.isAbandoned = false;
    restore(context, machine);
  }
  for (const { volumes } of agents) volumes.clearFailures();
}

function restore({ options }: FaultContext, machine: Machine): void {
  machine.disk.clearFailures();
  machine.disk.interrupt(null);
  machine.disk.setFaults(options.disk);
  machine.disk.resume();
  machine.start();
}

function abandon(
  { network, trace }: FaultContext,
  core: Core,
  machine: Machine,
  condition: (typeof CONDITIONS)[number],
): void {
  trace.line(machine.name, `stays ${condition}`);
  if (condition === "down") machine.losePower();
  if (condition === "disk-hangs") machine.disk.stall();
  for (const { name } of core.masters) {
    if (condition === "cut-off" || condition === "deaf") network.cut(name, machine.name);
    if (condition === "cut-off" || condition === "mute") network.cut(machine.name, name);
  }
}
