// What each namespace uses of its limits on one agent, as the agents report it to the leader with every pong.
import type { NamespaceUsage } from "../../access/maxima.ts";
import type { NamespaceMaxima } from "../../access/workload-policy.ts";
import type { NamespaceAgentUsage } from "../../contract/agent-protocol.ts";
import { isMessageObject } from "../../kernel/is-object.ts";
import { maxOf } from "../../kernel/lists.ts";

const MEASURED = ["disk", "logs", "burst", "processes", "pids"] as const;

export class NamespaceReports {
  /** By agent and namespace. */
  readonly #reports = new Map<string, ReadonlyMap<string, readonly NamespaceAgentUsage[]>>();

  report(agentId: string, reported: unknown): void {
    const valid = Array.isArray(reported) ? reported.filter(isUsage) : [];
    if (valid.length === 0) this.#reports.delete(agentId);
    else
      this.#reports.set(
        agentId,
        Map.groupBy(valid, ({ namespace }) => namespace),
      );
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
    for (const agentId of this.#reports.keys()) if (!agents.has(agentId)) this.#reports.delete(agentId);
    const own = [...this.#reports.values()].flatMap((report) => report.get(namespace) ?? []);
    return Object.fromEntries(
      MEASURED.filter((name) => max[name] !== undefined).map((name) => [
        name,
        maxOf(
          own.map((usage) => usage[name] ?? 0),
          0,
        ),
      ]),
    );
  }
}

function isUsage(value: unknown): value is NamespaceAgentUsage {
  return (
    isMessageObject(value) &&
    typeof value.namespace === "string" &&
    MEASURED.every((name) => Number.isFinite(value[name] ?? 0))
  );
}
