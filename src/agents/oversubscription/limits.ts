// The thresholds of oversubscription. Fractions refer to the agent's regular resources.

/** The gate offers the revocable memory in quarters. Finer steps would fill the log with measurements. */
export const GATE_STEPS = 4;

interface Thresholds {
  /** The usage below which the gate opens. */
  readonly opensBelow: number;
  /** The usage at which the gate narrows or closes. */
  readonly closesAt: number;
  /** The usage that leads to evictions. */
  readonly evictsAt: number;
}

/** The CPU usage of regular tasks. */
export const CPU_FRACTIONS: Thresholds = {
  opensBelow: 0.5,
  closesAt: 0.6,
  evictsAt: 0.9,
};
/** The gate counts all offered memory as used, and eviction counts only what is. */
export const MEMORY_FRACTIONS: Thresholds = {
  opensBelow: 0.85,
  closesAt: 0.9,
  evictsAt: 0.95,
};

/** The time constant of the moving average of CPU usage. */
export const CPU_AVERAGE_MS = 30_000;
/** How long revocable tasks wait for CPU time before they are evicted, so that they can run elsewhere. */
export const STARVED_MS_MAX = 600_000;
/** How long usage must stay low before the gate opens further. */
export const REOPEN_MS = 300_000;

/** The interval between measurements, with and without revocable tasks. */
export const MEASURE_MS = 1_000;
export const MEASURE_IDLE_MS = 5_000;
/** The leader ignores reports until an upgrade is finalized, so the agent repeats them. */
export const REPORT_REPEAT_MS = 30_000;
