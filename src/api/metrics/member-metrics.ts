// For a member of namespaces, removes the metrics of other roles, frameworks and stores. Cluster totals stay.

import { isMember } from "../../access/workloads.ts";
import type { Principal } from "../../contract/auth/permissions.ts";
import { KUBERNETES_STORE } from "../../kernel/built-in/frameworks.ts";
import { objectsIn } from "../../state/built-in/objects.ts";
import type { ApiContext } from "../context.ts";
import { findFrameworkAclObject } from "../lists/filter-list.ts";
import type { MasterMetrics } from "./metrics.ts";

export type VisibleMetrics = Pick<MasterMetrics, "snapshot" | "exposition">;

/** Both patterns match a Mesos metric name or a Prometheus sample. */
const FRAMEWORK = /^master\/frameworks\/[^/]*\/([^/]+)|[{,]framework="([^"]*)"/;
const ROLE = /\/roles\/([^/]+)|[{,]\w*role="([^"]*)"/;
const STORE_OWNER = /^tepui_store_\w+\{owner="([^"]*)"/;
const KUBERNETES = /^tepui_kubernetes_\w+\{name="([^"]*)"/;

export function visibleMetrics(
  { metrics, gate, master }: ApiContext,
  principal: Principal | null,
): VisibleMetrics {
  if (!isMember(principal)) return metrics;
  const canViewRole = (role: string): boolean =>
    gate.canView(principal, { permission: "view_roles", object: { role } });
  const isVisible = (metric: string): boolean => {
    const [owner, kubernetes] = [firstGroup(STORE_OWNER, metric), firstGroup(KUBERNETES, metric)];
    if (owner !== undefined)
      return gate.canView(principal, { permission: "use_stores", object: { principal: owner } });
    if (kubernetes !== undefined)
      return [...objectsIn(master.state(), KUBERNETES_STORE)].some(
        ({ name, namespace }) => name === kubernetes && canViewRole(namespace ?? ""),
      );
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
