// The rules for the `autoscaling` field of an app or a pod.

import { type Violations, when } from "../../../shared/definitions/violations.ts";
import { EVERY_AGENT_LABEL, hasEveryAgentLabel } from "../../core/settings/labels.ts";
import type { App } from "../types.ts";

/** @param mem the memory of one instance */
export function* validateAutoscaling(
  { autoscaling, labels = {} }: Pick<App, "autoscaling" | "labels">,
  mem: number,
): Violations {
  if (autoscaling === undefined) return;
  const { minInstances = 1, maxInstances, targetCpuPercent, targetMemPercent } = autoscaling;
  yield* when(
    maxInstances < minInstances,
    "/autoscaling/maxInstances",
    `must be at least minInstances (${minInstances})`,
  );
  yield* when(
    (targetCpuPercent ?? targetMemPercent) === undefined,
    "/autoscaling",
    "needs targetCpuPercent or targetMemPercent",
  );
  yield* when(
    targetMemPercent !== undefined && mem === 0,
    "/autoscaling/targetMemPercent",
    "needs mem above 0",
  );
  yield* when(
    hasEveryAgentLabel(labels),
    "/autoscaling",
    `cannot be combined with the label ${EVERY_AGENT_LABEL}`,
  );
}
