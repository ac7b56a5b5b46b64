// Bugs of restores, clocks, namespaces and the framework runtime.
import type { Edit, Mutant } from "../mutant.ts";

const FEATURES: Readonly<Record<string, Mutant["features"]>> = {
  "36b": { arrays: true, unseenResults: true },
  "37c": { arrays: false, teams: false },
  "37d": { clockSteps: false, arrays: false },
  "36d": { arrays: true, unseenResults: true },
  "38a": { clockSteps: true, arrays: false },
  "38b": { skewedTakeover: true, arrays: false },
  "41b": { arrays: true },
};

function edit(file: string, old: string, replacement: string): Edit {
  return { file: `src/${file}.ts`, old, new: replacement };
}

function mutant(id: string, seed: number, why: string, ...edits: readonly Edit[]): Mutant {
  return { id, why, edits, world: "mixed", seed, ticks: 4_000, features: FEATURES[id] ?? {} };
}

export const MIXED_MUTANTS: readonly Mutant[] = [
  mutant(
    "36a",
    1,
    "The frameworks adopt nothing, and kill the tasks that were launched after the backup.",
    edit(
      "frameworks/runtime/adoption",
      "if (running.adopter === undefined) return running;",
      "return running;",
    ),
  ),
  mutant(
    "36b",
    8,
    "A master whose clock is behind dates adopted tasks before the backup, so they count as strays.",
    edit("state/restore/model", "agent?.inventory === undefined ? wall : afterBackup(state, wall)", "wall"),
  ),
  mutant(
    "36c",
    1,
    "A named volume that was created after the backup is not adopted, so an empty one takes its name.",
    edit(
      "state/restore/adopt-volumes",
      "if (named === undefined || !isLaterVolume(adoption, volume))",
      "if (true)",
    ),
  ),
  mutant(
    "36d",
    8,
    "A job's task that succeeded while the masters were down is not adopted, so it runs again.",
    edit("frameworks/jobs/core/adoption", "[...ofKnownRuns, ...tasks]", "tasks"),
  ),
  mutant(
    "37a",
    1,
    "Revisions continue at the backup's.",
    edit("state/restore/decide", "skip(state.eventCount + 1, REVISIONS_PER_MS_MAX)", "state.eventCount + 1"),
  ),
  mutant(
    "37b",
    1,
    "Offer ids continue at the backup's.",
    edit("state/restore/decide", "offers: skip(offers, REVISIONS_PER_MS_MAX)", "offers"),
  ),
  mutant(
    "37c",
    19,
    "The frameworks number their tasks from the backup's counters.",
    edit("frameworks/runtime/survivors", "Math.ceil(revision / COUNTER_STEP) * COUNTER_STEP", "0"),
  ),
  mutant(
    "37d",
    53,
    "A schedule catches up on the time since the backup.",
    edit("frameworks/jobs/core/adoption", "Math.max(at, wallMs)", "at"),
  ),
  mutant(
    "38a",
    19,
    "Backoffs and deadlines follow the wall clock.",
    edit("frameworks/runtime/steady-time", "Math.round(clock.monotonicMs() + offsetMs)", "clock.wallMs()"),
  ),
  mutant(
    "38b",
    79,
    "A new term measures stored deadlines from its own wall clock.",
    edit("frameworks/runtime/term-clock", "steadyClock(local, startMs)", "steadyClock(local)"),
  ),
  mutant(
    "39a",
    1,
    "A request is acknowledged before its step is persisted.",
    edit(
      "frameworks/runtime/driver",
      "await this.#step(applyAndKeep, () => name, audit);",
      "this.#step(applyAndKeep, () => name, audit).catch(() => undefined);",
    ),
  ),
  mutant(
    "40a",
    1,
    "A job's task that has succeeded is retried.",
    edit("frameworks/jobs/core/status-updates", 'phase: "succeeded"', 'phase: "waiting"'),
  ),
  mutant(
    "40b",
    2,
    "Docker takes a running container for exited when it hears of it again, and restarts it.",
    edit(
      "frameworks/docker/core/status-updates",
      "if (hasEnded(status)) handleEnd(",
      'if (hasEnded(status) || task.phase === "running") handleEnd(',
    ),
    edit(
      "frameworks/docker/core/status-updates",
      'else if (status.state !== "TASK_UNREACHABLE") {',
      "else if (false) {",
    ),
  ),
  mutant(
    "41a",
    2,
    "Docker launches the containers of all namespaces in the default role.",
    edit("frameworks/docker/core/step", 'namespace === "" ? "*" : namespace', '"*"'),
  ),
  mutant(
    "41b",
    1,
    "A job's run that waits at its namespace's limit blocks the later runs of all namespaces.",
    edit(
      "frameworks/jobs/core/offers",
      "return runState !== undefined && guardRun(",
      "const [first] = inTurn(step.state.waiting.groups(), () => true);\nreturn run === first && runState !== undefined && guardRun(",
    ),
  ),
];
