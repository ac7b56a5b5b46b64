// The log that record.ts has recorded, and its notable moments.
import { join } from "node:path";
import { applyEntry } from "../../src/debugger/index.ts";
import { withLogSource } from "../../src/host/log-source/open.ts";
import { decodeLogEntry, entriesFrom } from "../../src/host/log-tools/log-dir.ts";
import { assertDefined } from "../../src/kernel/assert.ts";
import type { Event } from "../../src/state/events.ts";
import { createClusterState } from "../../src/state/snapshot.ts";
import type { Cluster } from "../../src/testkit/index.ts";

export const SHOP_LOG = join(import.meta.dirname, "shop.tepui");

export interface Moment {
  readonly index: number;
  readonly wall: number;
  /** Cluster time. */
  readonly time: number;
  readonly events: readonly Event[];
  /** `FRAMEWORK/TASK` for the running tasks on connected agents, unless they are being killed. */
  readonly running: readonly string[];
}

/** Returns the moment after each entry of a log that is complete. */
export function momentsOf(path: string): Promise<readonly Moment[]> {
  return withLogSource(path, ({ dataDirectory }) => readMoments(dataDirectory), { isCached: false });
}

async function readMoments(dataDirectory: string): Promise<readonly Moment[]> {
  const state = createClusterState();
  const moments: Moment[] = [];
  for await (const entry of entriesFrom(dataDirectory, 1)) {
    const content = decodeLogEntry(entry);
    if (content === null) continue;
    applyEntry(state, content);
    const running = [...state.frameworks.values()]
      .flatMap(({ tasks }) => [...tasks.values()])
      .filter((task) => task.state === "TASK_RUNNING" && task.kill === null)
      .filter(
        ({ agentId }) =>
          state.agents.get(agentId)?.connection.kind === "connected" && !state.draining.has(agentId),
      );
    moments.push({
      ...content,
      index: entry.index,
      running: running.map(({ frameworkId, id }) => `${frameworkId}/${id}`),
    });
  }
  return moments;
}

/** The first moment at which `count` tasks run whose ids contain the name. */
export function whenRunning(moments: readonly Moment[], name: string, count = 1): Moment {
  const found = moments.find(({ running }) => running.filter((id) => id.includes(name)).length >= count);
  return assertDefined(found, `a moment with ${count} tasks of ${name}`);
}

/** In the form of `Moment.running`. */
export function runningIn(cluster: Cluster): readonly string[] {
  return cluster.containers().map(({ framework, task }) => `${framework}/${task}`);
}
