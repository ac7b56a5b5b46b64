// Decides from measured usage whether an agent offers revocable resources, and which revocable containers it evicts.
// Pure, so that the simulator and the benchmark run it too.
import type { Gate } from "../../kernel/agents/oversubscription.ts";
import {
  CPU_AVERAGE_MS,
  CPU_FRACTIONS,
  GATE_STEPS,
  MEMORY_FRACTIONS,
  REOPEN_MS,
  STARVED_MS_MAX,
} from "./limits.ts";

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
  /** The revocable memory that a fully open gate offers. */
  readonly shareMb: number;
  /** What the regular containers use. */
  readonly regular: Amounts;
  /** Oldest first. */
  readonly revocable: readonly Container[];
}

interface Opening {
  readonly gate: Gate;
  /** From 0 for a closed gate to GATE_STEPS. */
  readonly steps: number;
  /** When the gate opens further, if usage stays low. */
  readonly widensAtMs: number;
}

export interface GateState extends Opening {
  readonly atMs: number;
  /** The moving average of the regular containers' usage. */
  readonly cpuFraction: number;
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

/** The gate narrows at once, and widens only after usage has stayed below the lower thresholds. */
function nextGate(previous: GateState | undefined, load: Load<RevocableUsage>, cpuFraction: number): Opening {
  const { atMs } = load;
  const { gate = "unmeasured", steps: before = 0, widensAtMs = atMs }: Partial<Opening> = previous ?? {};
  const lacksCpu = cpuFraction >= CPU_FRACTIONS[before > 0 ? "closesAt" : "opensBelow"];
  const fitting = stepsWithin(MEMORY_FRACTIONS.opensBelow, load);
  const target = lacksCpu ? 0 : fitting;
  if (target > before && atMs < widensAtMs) return { gate, steps: before, widensAtMs };
  const mustNarrow = lacksCpu || stepsWithin(MEMORY_FRACTIONS.closesAt, load) < before;
  const steps = mustNarrow ? target : Math.max(before, target);
  // A reason that still holds is kept, because every change enters the log.
  const reason = lacksCpu && (gate === "cpu" || fitting > 0) ? "cpu" : "memory";
  return { gate: steps > 0 ? "open" : reason, steps, widensAtMs: atMs + REOPEN_MS };
}

/** Frameworks can take a whole offer at once, so all of the offered memory has to fit. */
function stepsWithin(fraction: number, load: Load<RevocableUsage>): number {
  const roomMb = fraction * load.capacity.memoryMb - load.regular.memoryMb;
  return roomMb <= revocableMb(load)
    ? 0
    : Math.min(GATE_STEPS, Math.floor((GATE_STEPS * roomMb) / load.shareMb));
}

/** The part of the revocable memory that an open gate does not offer. */
export function withheldMbOf({ steps }: GateState, shareMb: number): number {
  return steps === 0 ? 0 : Math.round(shareMb * (1 - steps / GATE_STEPS));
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
