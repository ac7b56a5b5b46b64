// Describes a service's autoscaling: its policy, why it holds the count, and its latest decisions.

import type { Autoscaler } from "../../frameworks/services/model.ts";
import { formatTimestamp } from "../../kernel/timestamps.ts";

export function autoscalingLines({ policy, status, decisions }: Autoscaler): readonly string[] {
  const { minInstances, maxInstances, targetCpuPercent: cpu, targetMemPercent: mem } = policy;
  const targets = [cpu === undefined ? [] : `${cpu}% CPU`, mem === undefined ? [] : `${mem}% memory`].flat();
  return [
    `${minInstances} to ${maxInstances} instances, with a target of ${targets.join(" and ")} and a stabilization window of ${policy.stabilizationWindowSeconds} s`,
    ...(status === undefined ? [] : [status]),
    ...decisions
      .toReversed()
      .map(
        ({ at, from, to, reason }) =>
          `scaled from ${from} to ${to} at ${formatTimestamp(at).slice(0, 19)}Z: ${reason}`,
      ),
  ];
}
