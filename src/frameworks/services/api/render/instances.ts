// Renders pod instances for the response to a kill request.

import { maxOf } from "../../../../kernel/lists.ts";
import { settingsOf } from "../../core/settings/settings.ts";
import type { UnreachableStrategy } from "../../definitions/types.ts";
import type { Instance, RunSpec, ServicesState } from "../../model.ts";
import { specOf } from "./specs.ts";
import { isActiveTask } from "./tasks.ts";
import { toTimestamp } from "./timestamp.ts";

export function renderInstance(state: ServicesState, instance: Instance): object {
  const { id, condition, goal, since, specVersion, place, tasks } = instance;
  const active = Object.values(tasks).filter((task) => isActiveTask(instance, task));
  const activeSince = maxOf(active.map(({ startedAt = since }) => startedAt));
  const healths = active.flatMap(({ health }) => health?.isHealthy ?? []);
  return {
    instanceId: id,
    state: {
      condition,
      since: toTimestamp(since),
      ...(active.length === 0 ? {} : { activeSince: toTimestamp(activeSince) }),
      ...(healths.length === 0 ? {} : { healthy: healths.every((isHealthy) => isHealthy) }),
      goal,
    },
    ...(place === undefined
      ? {}
      : {
          agentInfo: {
            host: place.host,
            agentId: place.agentId,
            region: place.region,
            zone: place.zone,
            attributes: [],
          },
        }),
    runSpecVersion: specVersion,
    unreachableStrategy: strategyOf(specOf(state, instance)),
  };
}

function strategyOf(spec: RunSpec | undefined): UnreachableStrategy {
  const strategy = spec && settingsOf(spec).unreachableStrategy;
  return strategy ?? { inactiveAfterSeconds: 0, expungeAfterSeconds: 0 };
}
