// The canaries of a service, as the API, the diagnosis and the web UI report them.

import { partition } from "../../kernel/lists.ts";
import { formatCount } from "../../kernel/text/format-count.ts";
import { canaryCountOf, promoteAfterSecondsOf } from "./core/canary-policy.ts";
import { isServing } from "./core/instances/serving.ts";
import { configVersionOf } from "./core/run-spec.ts";
import type { Deployment, Instance, RunSpec } from "./model.ts";

export interface CanaryStatus {
  readonly service: string;
  readonly deploymentId: string;
  readonly version: string;
  readonly stableVersion: string;
  readonly desired: number;
  readonly healthy: number;
  /** The healthy instances that are not canaries. */
  readonly stableHealthy: number;
  /** The instances of neither version, which a restart or a further update is still replacing. Absent if there are none. */
  readonly outdated?: number;
  /** All canaries are healthy, so the update waits only for the promotion. */
  readonly isPaused: boolean;
  readonly promoteAfterSeconds?: number;
  /** The ids of the canaries. Their task ids start with these. */
  readonly instances: readonly string[];
}

interface Service {
  readonly spec: RunSpec;
  readonly specAt: (version: string) => RunSpec | undefined;
  readonly instances: readonly Instance[];
  readonly deployment?: Pick<Deployment, "id" | "canaries"> | undefined;
}

/** Undefined unless the service waits for a promotion. */
export function canaryStatusOf({ spec, specAt, instances, deployment }: Service): CanaryStatus | undefined {
  const service = spec.definition.id;
  const canaries = deployment?.canaries?.[service];
  if (deployment === undefined || canaries === undefined) return undefined;
  const version = configVersionOf(spec);
  const configAt = (at: string) => {
    const found = specAt(at);
    return found && configVersionOf(found);
  };
  const [own, others] = partition(instances, ({ specVersion }) => configAt(specVersion) === version);
  const outdated = others.filter(
    ({ specVersion, condition }) =>
      (condition === "Running" || condition === "Killing") &&
      configAt(specVersion) !== configAt(canaries.stableVersion),
  ).length;
  const promoteAfterSeconds = promoteAfterSecondsOf(spec);
  return {
    service,
    deploymentId: deployment.id,
    version,
    stableVersion: canaries.stableVersion,
    desired: canaryCountOf(spec),
    healthy: own.filter((each) => isServing(spec, each)).length,
    stableHealthy: others.filter((each) => isServing(specAt(each.specVersion) ?? spec, each)).length,
    ...(outdated > 0 && { outdated }),
    isPaused: canaries.healthySince !== undefined,
    ...(promoteAfterSeconds !== undefined && { promoteAfterSeconds }),
    instances: own.map(({ id }) => id),
  };
}

/** The state of the canaries, and what the user can do next. */
export function canaryLines(status: CanaryStatus): readonly string[] {
  const { service, healthy, desired, stableHealthy, isPaused, promoteAfterSeconds } = status;
  const counts = `${healthy} of ${desired} canaries healthy, beside ${formatCount(stableHealthy, "stable instance")}`;
  return [
    `${service} ${isPaused ? "is paused" : "waits for its canaries"}: ${counts}`,
    ...(promoteAfterSeconds === undefined
      ? []
      : [`  the update continues once the canaries have been healthy for ${promoteAfterSeconds} s`]),
    ...(isPaused ? [`  to continue: tepui service promote ${service}`] : []),
    `  to cancel:   tepui service rollback ${service}`,
  ];
}

/** @param id of an instance or of one of its tasks */
export function isCanary({ instances }: CanaryStatus, id: string): boolean {
  return instances.some((each) => id.startsWith(each));
}
