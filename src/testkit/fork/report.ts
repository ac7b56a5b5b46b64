// Tells the user what a fork assumes, and where the log's knowledge ends.

import { listOf } from "../report/format.ts";
import type { OutsideFramework } from "./outside-frameworks.ts";
import type { RecordedAgent } from "./recorded-agents.ts";
import type { RecordedMasters } from "./recorded-masters.ts";
import type { Recording } from "./recording.ts";
import type { ForkReport } from "./types.ts";

interface ForkFacts {
  readonly recording: Recording;
  readonly masters: RecordedMasters;
  readonly agents: readonly RecordedAgent[];
  readonly outside: readonly OutsideFramework[];
}

export function forkReport(
  { recording, masters, agents, outside }: ForkFacts,
  missedLaunches: number,
): ForkReport {
  const { path, index, description, state, later } = recording;
  const knownUntil = new Date(later.at(-1)?.wall ?? state.wall).toISOString();
  const withTasks = outside.filter(
    ({ id, launches }) => launches.length + (state.frameworks.get(id)?.tasks.size ?? 0) > 0,
  );
  const replayed = [...new Set(withTasks.map(({ spec }) => spec.name))];
  const down = agents.filter(({ startsAfterMs }) => startsAfterMs !== 0).map(({ name }) => name);
  const refused = agents.flatMap(({ contents }) => contents.refused);
  const notes = [
    `forked from ${path} at ${description}`,
    `the log is known until ${knownUntil}; the requests and faults that it has after the fork are not repeated`,
    masters.note,
    "running job tasks end as recorded, unless the test says otherwise",
    replayed.length > 0 &&
      `the tasks of ${listOf(replayed)} start and end as recorded; their schedulers do not run, so a lost task is not replaced`,
    missedLaunches > 0 &&
      `${missedLaunches} of their recorded launches did not fit into the simulated cluster`,
    refused.length > 0 &&
      `these tasks run without their checks, variables and volumes, because a simulated agent refuses their definitions: ${listOf(refused)}`,
    down.length > 0 && `these agents were down, and return only as recorded: ${listOf(down)}`,
  ].filter((note) => note !== false);
  return { source: path, index, time: new Date(state.wall).toISOString(), knownUntil, replayed, notes };
}
