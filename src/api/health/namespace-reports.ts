// What each namespace uses of its limits `disk` and `logs`, as the agents report it to the leader with every pong.
import type { NamespaceUsage } from "../../access/maxima.ts";
import type { NamespaceMaxima } from "../../access/workload-policy.ts";
import type { NamespaceDiskUsage } from "../../contract/agent-protocol.ts";
import { isMessageObject } from "../../kernel/is-object.ts";

export class NamespaceDisks {
  /** By agent, then by namespace. */
  readonly #reports = new Map<string, ReadonlyMap<string, NamespaceDiskUsage>>();

  report(agentId: string, reported: unknown): void {
    const valid = Array.isArray(reported) ? reported.filter(isUsage) : [];
    if (valid.length === 0) this.#reports.delete(agentId);
    else this.#reports.set(agentId, new Map(valid.map((usage) => [usage.namespace, usage])));
  }

  /**
   * Omits what agents do not measure, because the namespace has no such limit.
   * @param agents the cluster's agents; the reports of others are dropped
   */
  highest(
    namespace: string,
    agents: ReadonlyMap<string, unknown>,
    max: NamespaceMaxima = {},
  ): NamespaceUsage {
    const highest = { disk: 0, logs: 0 };
    for (const [agentId, report] of this.#reports) {
      const usage = report.get(namespace);
      if (!agents.has(agentId)) this.#reports.delete(agentId);
      else if (usage !== undefined) {
        highest.disk = Math.max(highest.disk, usage.disk);
        highest.logs = Math.max(highest.logs, usage.logs);
      }
    }
    return { ...(max.disk && { disk: highest.disk }), ...(max.logs && { logs: highest.logs }) };
  }
}

function isUsage(value: unknown): value is NamespaceDiskUsage {
  return (
    isMessageObject(value) &&
    typeof value.namespace === "string" &&
    Number.isFinite(value.disk) &&
    Number.isFinite(value.logs)
  );
}
