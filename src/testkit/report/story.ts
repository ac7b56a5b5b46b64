// The short story of a failed run: its faults, between the few events of the log that are most likely to matter.
import { describeEvent } from "../../debugger/index.ts";
import { errorMessage } from "../../kernel/errors.ts";
import type { Event } from "../../state/events.ts";
import type { Attempt } from "../attempt.ts";
import { formatVirtualDuration } from "../durations.ts";
import { describeFault } from "../faults/schedule.ts";
import { committedEvents } from "../master-log.ts";

interface Line {
  readonly atMs: number;
  readonly text: string;
}

const EVENTS_MAX = 12;
const EVENTS_BEFORE_MAX = 2;
const LINE_CHARACTERS_MAX = 150;

/** The other events, such as offers and acknowledgements, are routine. */
const NOTABLE: ReadonlySet<Event["kind"]> = new Set<Event["kind"]>([
  ...([
    "LeaderElected",
    "FrameworkSubscribed",
    "FrameworkRemoved",
    "AgentUnreachable",
    "AgentReregistered",
  ] as const),
  ...([
    "TaskLaunched",
    "TaskGroupLaunched",
    "TaskRefused",
    "TaskKillRequested",
    "TaskUnreachable",
    "TaskRecovered",
  ] as const),
]);
const ENDED = /\bTASK_(?!STAGING|STARTING|RUNNING|KILLING)/;

/** Prefers the events that have an id from the error's message, and otherwise takes those around the last fault. */
export async function storyOf({ world, report, faults, failure }: Attempt): Promise<readonly string[]> {
  if (faults.length === 0) return [];
  const startedAt = world.loop.epochMs + world.loop.now / 1_000 - report.virtualMs;
  const ids = new Set(idsIn(errorMessage(failure?.error)));
  const [notable, named]: [Line[], Line[]] = [[], []];
  let offsetMs = 0;
  for (const { wall, events } of await committedEvents(world.mostUpToDate()))
    for (const event of events) {
      // The times in the log are those of its leader's clock.
      if (event.kind === "LeaderElected") {
        const { wallOffsetMs = 0, rate = 1 } =
          world.masters.find(({ name }) => name === event.memberId)?.oscillator ?? {};
        offsetMs = wallOffsetMs + (rate - 1) * (wall - world.loop.epochMs);
      }
      const line = { atMs: wall - offsetMs - startedAt, text: describeEvent(event) };
      const isNotable =
        NOTABLE.has(event.kind) || (event.kind === "TaskStatusUpdated" && ENDED.test(line.text));
      if (isNotable) notable.push(line);
      if ((isNotable || event.kind === "StoreChanged") && idsIn(line.text).some((id) => ids.has(id)))
        named.push(line);
    }
  const struck = faults.map((fault) => ({ atMs: fault.startedAtMs, text: `fault ${describeFault(fault)}` }));
  const before = notable.filter(({ atMs }) => atMs < (struck.at(-1)?.atMs ?? 0)).length;
  const around = notable.slice(Math.max(0, before - EVENTS_BEFORE_MAX)).slice(0, EVENTS_MAX);
  const chosen = named.length > 0 ? named.slice(-EVENTS_MAX) : around;
  return [...chosen, ...struck.slice(-EVENTS_MAX), { atMs: report.virtualMs, text: "the test fails" }]
    .filter(({ atMs }) => atMs >= 0)
    .sort((a, b) => a.atMs - b.atMs)
    .map(({ atMs, text }) => `  ${formatVirtualDuration(atMs).padStart(11)}  ${shorten(text)}`);
}

/** The words that start with a letter and contain a digit, such as `job-7`. */
function idsIn(text: string): readonly string[] {
  return text.split(/[^\w-]+/).filter((word) => /^[a-z].*\d/i.test(word));
}

function shorten(text: string): string {
  return text.replace(/\b([0-9a-f]{8})(-[0-9a-f]{4}){3}-[0-9a-f]{12}/g, "$1…").slice(0, LINE_CHARACTERS_MAX);
}
