// `GET /v2/ingress/access-log/{id}`: the requests that the HTTP ingress has routed to one service.
import type { Clock } from "../../../kernel/ports.ts";
import type { ListedSandbox } from "../../runtime/master-queries.ts";
import type { AgentClient } from "../../sdk/agent/index.ts";
import { errorReply, json, message } from "../../shared/api/reply.ts";
import { idParam } from "../../shared/api/request.ts";
import { type MountedRoute, mount, type RouteSpec } from "../../shared/api/route.ts";
import { namespaceOf } from "../../shared/definitions/namespaces.ts";
import { HTTP_INGRESS_ID } from "../ingress/http/proxy-spec.ts";
import { readAccessLog } from "../ingress/traefik/access-log-reader.ts";
import { ACCESS_LOG_PROXIES_CACHE_MS, ACCESS_LOG_PROXIES_MAX } from "../ingress/traefik/limits.ts";
import { SUPERVISOR_CONTAINER } from "../ingress/traefik/pod.ts";
import type { Services } from "../interfaces.ts";

interface Sources {
  services(): Pick<Services, "state"> | undefined;
  /** The running tasks first. */
  sandboxes(frameworkId: string): Promise<readonly ListedSandbox[]>;
  readonly agents: Pick<AgentClient, "stream">;
}

/** It needs the same right as the output of the service's tasks. */
export const ACCESS_LOG_ROUTES: readonly RouteSpec[] = [
  { method: "GET", path: "/v2/ingress/access-log/{id+}", permission: "change" },
];

export function mountAccessLogRoutes(sources: Sources, clock: Clock): readonly MountedRoute[] {
  let cached: { readonly untilMs: number; readonly proxies: Promise<readonly ListedSandbox[]> } | undefined;
  const proxiesOf = (frameworkId: string) => {
    if (cached === undefined || cached.untilMs <= clock.monotonicMs()) {
      const proxies = sources
        .sandboxes(frameworkId)
        .then((all) => all.filter(isProxy).slice(0, ACCESS_LOG_PROXIES_MAX));
      cached = { untilMs: clock.monotonicMs() + ACCESS_LOG_PROXIES_CACHE_MS, proxies };
    }
    return cached.proxies;
  };
  return mount("services", sources.services, ACCESS_LOG_ROUTES, async (services, _route, request, scope) => {
    const workload = idParam(request);
    const denial = scope.rights?.checkChange(workload);
    if (denial !== undefined) return errorReply(denial);
    const since = Number(request.query.get("since") ?? 0);
    if (!Number.isSafeInteger(since))
      return message(400, "Expecting 'since' in milliseconds since the epoch");
    const namespaces = scope.namespaces();
    const namespace = namespaceOf(workload, namespaces) ?? "";
    const proxies = await proxiesOf(services.state().frameworkId ?? "").catch(() => undefined);
    if (proxies === undefined) return message(503, "The masters have not listed the proxies");
    const query = {
      owner: { workload, namespace },
      // An earlier namespace with the same name may have been another team's.
      since: Math.max(0, since, Math.ceil(namespaces.since?.get(namespace) ?? 0)),
      cursor: request.query.get("cursor") ?? "",
    };
    return json(await readAccessLog(sources.agents, proxies, query));
  });
}

function isProxy({ taskId }: ListedSandbox): boolean {
  return (
    taskId.startsWith(`${HTTP_INGRESS_ID.slice(1)}.instance-`) && taskId.includes(`.${SUPERVISOR_CONTAINER}.`)
  );
}
