// The causes that keep a new version from starting at all: a release step, and a port or GPUs that only an old instance could give up.

import { releaseSpecOf } from "../../frameworks/services/core/releases/release-spec.ts";
import { canStopFirst, instanceCountOf, isOnEveryAgent } from "../../frameworks/services/core/run-spec.ts";
import { settingsOf } from "../../frameworks/services/core/settings/settings.ts";
import type { Instance, RunSpec } from "../../frameworks/services/model.ts";
import { describeInstance } from "../../frameworks/services/placement/demand.ts";
import { agentOfPlace } from "../../frameworks/shared/placement/place.ts";
import { shownName } from "../../kernel/agents/name.ts";
import { isDeepEqual } from "../../kernel/deep-equal.ts";
import { minOf } from "../../kernel/lists.ts";
import { type Cause, isPermanent, isTransient } from "../causes/model.ts";
import type { Environment } from "./environment.ts";
import type { ServiceRecords } from "./service-records.ts";

/** The services whose release steps the service's own step of the deployment waits for. */
export function awaitedReleases({ spec, deployment }: ServiceRecords): readonly string[] {
  if (deployment?.releases === undefined) return [];
  const ids = (deployment.steps[deployment.step] ?? []).flatMap(({ action, specId }) =>
    action.startsWith("Start") ? [] : specId,
  );
  return ids.includes(spec.definition.id) ? ids.filter((id) => deployment.releases?.[id] !== undefined) : [];
}

export function releaseCauses(service: ServiceRecords, environment: Environment): readonly Cause[] {
  const { spec, deployment, release } = service;
  const services = awaitedReleases(service);
  if (!services.includes(spec.definition.id))
    return services.length === 0 ? [] : [{ kind: "dependency", services }];
  const cause = (message: string, isStuck = false): Cause => ({ kind: "release", message, isStuck });
  const agent = agentOfPlace(release?.place);
  const host = shownName(agent);
  if (release === undefined || release.condition === "Scheduled") {
    const demand = describeInstance(releaseSpecOf(spec) ?? spec, undefined);
    const reasons = environment.placement({ demand }).filter((each) => !isTransient(each));
    return [cause("it has not started yet", reasons.length > 0), ...reasons];
  }
  if (release.condition === "Unreachable") {
    const remedy = `if that machine is off for good, run tepui agents mark-gone ${agent.agentName ?? agent.agentId}`;
    return [cause(`a step may still run on ${host}, which is unreachable; ${remedy}`, true)];
  }
  const isOwn = release.specVersion === deployment?.releases?.[spec.definition.id];
  return [cause(isOwn ? `it is running on ${host}` : `that of an earlier version is stopping on ${host}`)];
}

/** @param pending why the new instances wait */
export function blockedUpdateCause(
  service: ServiceRecords,
  isCurrent: (instance: Instance) => boolean,
  pending: readonly Cause[],
  environment: Environment,
): Cause | undefined {
  const { spec, deployment, instances } = service;
  const { id } = spec.definition;
  const action = deployment?.steps[deployment.step]?.find(({ specId }) => specId === id)?.action;
  if (action?.startsWith("Restart") !== true || deployment?.canaries?.[id] !== undefined) return undefined;
  const placed = instances.filter(({ condition }) => condition !== "Scheduled");
  if (placed.some((each) => each.condition !== "Running" || isCurrent(each))) return undefined;
  if (canStopFirst(spec, instanceCountOf(spec))) return undefined;
  const message = portConflict(spec, placed, pending) ?? gpuConflict(service, placed, pending, environment);
  return message === undefined ? undefined : { kind: "update-blocked", message, isPermanent: true };
}

function portConflict(
  spec: RunSpec,
  placed: readonly Instance[],
  pending: readonly Cause[],
): string | undefined {
  const used = new Set(
    placed.flatMap(({ tasks }) => Object.values(tasks).flatMap(({ hostPorts }) => hostPorts)),
  );
  const port = settingsOf(spec).ports.find(
    ({ hostPort = 0 }) => hostPort > 0 && used.has(hostPort),
  )?.hostPort;
  const isTaken = isOnEveryAgent(spec) || pending.some((each) => each.kind === "port" && each.isInUse);
  if (port === undefined || !isTaken) return undefined;
  const remedy = "set minimumHealthCapacity to 0.5 and maximumOverCapacity to 0, or use another port";
  return `a new instance needs port ${port} of an old one, and the upgradeStrategy lets none stop first; ${remedy}`;
}

/** Waiting helps unless the agents, or the namespace's limit, would have no room for one more instance even without other work. */
function gpuConflict(
  { spec, specAt }: ServiceRecords,
  placed: readonly Instance[],
  pending: readonly Cause[],
  environment: Environment,
): string | undefined {
  if (placed.length === 0 || pending.every(isTransient) || pending.some(isPermanent)) return undefined;
  const demand = describeInstance(spec, undefined);
  if (!demand.resources.gpus) return undefined;
  const old = [...new Set(placed.map(({ specVersion }) => specVersion))].map((version) =>
    describeInstance(specAt(version) ?? spec, undefined),
  );
  // The old instances may run on agents that the new ones cannot use.
  if (!old.every(({ constraints }) => isDeepEqual(constraints, demand.constraints))) return undefined;
  const smallest = Object.entries(demand.resources).map(([name, amount]) => [
    name,
    minOf(
      old.map(({ resources }) => resources[name] ?? 0),
      amount,
    ),
  ]);
  const all = {
    ...demand,
    name: "",
    resources: Object.fromEntries(smallest),
    gang: true,
    count: placed.length + 1,
  };
  if (!environment.placement({ demand: { ...all, namedVolumes: [] } }).some(isPermanent)) return undefined;
  const count = instanceCountOf(spec);
  const share = count === 1 ? "0" : `${Math.floor((100 * (count - 1)) / count)}%`;
  return `an old instance must stop first, because a new one needs its GPUs or other resources, and the upgradeStrategy lets none stop; allow that with tepui service update ${spec.definition.id} --min-healthy ${share} --force`;
}
