// Decides from measured usage whether an agent offers revocable resources, and which revocable containers it evicts.
// Pure, so that the simulator and the benchmark run it too.
import type { Gate } from "../../kernel/agents/oversubscription.ts";
import { CPU_AVERAGE_MS, CPU_FRACTIONS, MEMORY_FRACTIONS, REOPEN_MS, STARVED_MS_MAX } from "./limits.ts";

export interface Amounts {
  readonly cpus: number;
  readonly memoryMb: number;
}

export interface RevocableUsage {
  readonly memoryMb: number;
  readonly requestedMb: number;
}

export interface Load<Container extends RevocableUsage> {
  readonly atMs: number;
  readonly capacity: Amounts;
  /** The revocable memory that an open gate offers. */
  readonly offeredMb: number;
  /** What the regular containers use. */
  readonly regular: Amounts;
  /** Oldest first. */
  readonly revocable: readonly Container[];
}

export interface GateState {
  readonly gate: Gate;
  readonly atMs: number;
  /** The moving average of the regular containers' usage. */
  readonly cpuFraction: number;
  /** When a closed gate opens, if usage stays low. */
  readonly opensAtMs: number;
  readonly starvedSinceMs: number | null;
}

export interface Verdict<Container> {
  readonly state: GateState;
  readonly victims: readonly Container[];
  /** The resource that the victims are evicted for. */
  readonly shortage: "cpu" | "memory";
}

/** The gate is closed whenever there are victims. @param previous omitted for the first measurement */
export function assessLoad<Container extends RevocableUsage>(
  previous: GateState | undefined,
  load: Load<Container>,
): Verdict<Container> {
  const { atMs } = load;
  const cpuFraction = averageCpu(previous, load);
  const starvedSinceMs = cpuFraction >= CPU_FRACTIONS.evictsAt ? (previous?.starvedSinceMs ?? atMs) : null;
  const state = { ...nextGate(previous, load, cpuFraction), atMs, cpuFraction, starvedSinceMs };
  return starvedSinceMs !== null && atMs - starvedSinceMs >= STARVED_MS_MAX
    ? { state, victims: load.revocable, shortage: "cpu" }
    : { state, victims: memoryVictims(load), shortage: "memory" };
}

function averageCpu(
  previous: GateState | undefined,
  { atMs, regular, capacity }: Load<RevocableUsage>,
): number {
  const current = capacity.cpus > 0 ? Math.min(1, regular.cpus / capacity.cpus) : 0;
  if (previous === undefined) return current;
  return current + (previous.cpuFraction - current) * Math.exp((previous.atMs - atMs) / CPU_AVERAGE_MS);
}

/** Frameworks can take the whole offer at once, so the gate is open only while all of it would fit. */
function nextGate(
  previous: GateState | undefined,
  load: Load<RevocableUsage>,
  cpuFraction: number,
): Pick<GateState, "gate" | "opensAtMs"> {
  const { atMs, regular, offeredMb, capacity } = load;
  const { gate = "open", opensAtMs = atMs } = previous ?? {};
  const threshold = previous?.gate === "open" ? "closesAt" : "opensBelow";
  const neededMb = regular.memoryMb + Math.max(offeredMb, revocableMb(load));
  const lacksMemory = neededMb >= MEMORY_FRACTIONS[threshold] * capacity.memoryMb;
  const lacksCpu = cpuFraction >= CPU_FRACTIONS[threshold];
  if (!lacksMemory && !lacksCpu) return { gate: atMs >= opensAtMs ? "open" : gate, opensAtMs };
  // A reason that still holds is kept, because every change enters the log.
  return {
    gate: lacksCpu && (gate === "cpu" || !lacksMemory) ? "cpu" : "memory",
    opensAtMs: atMs + REOPEN_MS,
  };
}

/** Containers above their request go first, and then the youngest, which lose the least work. */
function memoryVictims<Container extends RevocableUsage>(load: Load<Container>): readonly Container[] {
  let usedMb = load.regular.memoryMb + revocableMb(load);
  if (usedMb < MEMORY_FRACTIONS.evictsAt * load.capacity.memoryMb) return [];
  const rank = ({ memoryMb, requestedMb }: Container) => (memoryMb > requestedMb ? 0 : 1);
  const victims: Container[] = [];
  for (const container of load.revocable.toReversed().sort((a, b) => rank(a) - rank(b))) {
    if (usedMb <= MEMORY_FRACTIONS.closesAt * load.capacity.memoryMb) break;
    victims.push(container);
    usedMb -= container.memoryMb;
  }
  return victims;
}

function revocableMb({ revocable }: Load<RevocableUsage>): number {
  return revocable.reduce((sum, { memoryMb }) => sum + memoryMb, 0);
}
