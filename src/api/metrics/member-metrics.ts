// For a member of namespaces, removes the metrics of other roles and frameworks. Cluster totals stay.
import { isMember } from "../../access/workloads.ts";
import type { Principal } from "../../contract/auth/permissions.ts";
import type { ApiContext } from "../context.ts";
import { findFrameworkAclObject } from "../lists/filter-list.ts";
import type { MasterMetrics } from "./metrics.ts";

export type VisibleMetrics = Pick<MasterMetrics, "snapshot" | "exposition">;

/** Both patterns match a Mesos metric name or a Prometheus sample. */
const FRAMEWORK = /^master\/frameworks\/[^/]*\/([^/]+)|[{,]framework="([^"]*)"/;
const ROLE = /\/roles\/([^/]+)|[{,]\w*role="([^"]*)"/;

export function visibleMetrics(
  { metrics, gate, master }: ApiContext,
  principal: Principal | null,
): VisibleMetrics {
  if (!isMember(principal)) return metrics;
  const canViewRole = (role: string): boolean =>
    gate.canView(principal, { permission: "view_roles", object: { role } });
  const isVisible = (metric: string): boolean => {
    const [frameworkId, role] = [firstGroup(FRAMEWORK, metric), firstGroup(ROLE, metric)];
    if (role !== undefined && !canViewRole(role)) return false;
    if (frameworkId === undefined) return true;
    const namespace = findFrameworkAclObject(master.state(), frameworkId)?.namespace;
    return namespace !== undefined && canViewRole(namespace);
  };
  return {
    snapshot: async () => (await metrics.snapshot()).filter(([name]) => isVisible(name)),
    async exposition() {
      const { text, ...rest } = await metrics.exposition();
      return { ...rest, text: text.split("\n").filter(isVisible).join("\n") };
    },
  };
}

function firstGroup(pattern: RegExp, text: string): string | undefined {
  const match = pattern.exec(text);
  return match?.[1] ?? match?.[2];
}
