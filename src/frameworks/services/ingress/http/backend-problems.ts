// Reports a site whose instances pass their agents' checks, but which a proxy cannot use.
import { BACKEND_GRACE_MS, BACKEND_START_GRACE_MS } from "../traefik/limits.ts";
import type { RunningProxy } from "./proxy-tracker.ts";
import type { SiteStatus } from "./records.ts";
import type { Site } from "./sites.ts";

/** Returns a function that adds the problem to a site's status. */
export function backendProblems(
  proxies: readonly RunningProxy[],
): (site: Site, status: SiteStatus) => SiteStatus {
  const reports = proxies
    .flatMap(({ host, isStale, report }) =>
      isStale ? [] : (report?.unusable ?? []).map((each) => ({ host, ...each })),
    )
    .sort((a, b) => a.host.localeCompare(b.host));
  const byService = Map.groupBy(reports, ({ service }) => service);
  return ({ services, hosts, hasHealthCheck }, status) => {
    const own = services.flatMap((name) => byService.get(name) ?? []);
    const lasting = own.find(
      ({ forMs }) => forMs >= (hasHealthCheck ? BACKEND_GRACE_MS : BACKEND_START_GRACE_MS),
    );
    const shown = lasting ?? own[0];
    if (shown === undefined) return status;
    const problem = {
      subject: "route",
      severity: lasting ? "critical" : "pending",
      message: `the proxy on ${shown.host} has no usable instance for ${hosts[0] ?? "the service"}: ${shown.reason}`,
      isUnreachable: true,
    } as const;
    return { ...status, problems: [problem, ...status.problems] };
  };
}
