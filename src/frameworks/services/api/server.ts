// Marathon's REST API: mounts the services' routes and event stream on the API server.
import { OpenResponses } from "../../../http/open-responses.ts";
import { FIXED_VERBOSITY, type Verbosity } from "../../../http/verbosity.ts";
import type { KeyStore } from "../../sdk/index.ts";
import type { LocalRequest } from "../../shared/api/dispatch.ts";
import { errorReply, message, type Reply } from "../../shared/api/reply.ts";
import type { ApiRequest } from "../../shared/api/request.ts";
import { type MountedRoute, mount, type RequestScope } from "../../shared/api/route.ts";
import { ApiServer, type ApiServerOptions } from "../../shared/api/server.ts";
import type { Rights } from "../../shared/auth/rights.ts";
import type { OtherWorkloads } from "../../shared/definitions/one-writer.ts";
import { absolutePath } from "../../shared/definitions/paths.ts";
import type { Rejection } from "../../shared/definitions/rejection.ts";
import type { DefinitionSettings } from "../definitions/index.ts";
import { writersAmong } from "../definitions/writers.ts";
import type { Leadership, Services } from "../interfaces.ts";
import { RestrictedServices } from "./auth/restricted-services.ts";
import type { ProcessContext, ServerInfo } from "./context.ts";
import { EventHub } from "./event-hub.ts";
import { eventStreamHandler } from "./event-stream.ts";
import { mountsAmong } from "./guards/storage-names.ts";
import { RouteFeed } from "./route-feed.ts";
import { PROCESS_ROUTES, type Route, SERVICE_ROUTES } from "./routes.ts";

const FRAMEWORK = "services";

export interface ServicesApiOptions
  extends Omit<ApiServerOptions, "routes" | "stream" | "unknownPath" | "leader"> {
  readonly leadership: Leadership;
  readonly settings: DefinitionSettings;
  readonly serverInfo: Pick<ServerInfo, "version" | "masters">;
  /** The routes of the other frameworks that share the port. */
  readonly otherRoutes?: readonly MountedRoute[];
  /** The store behind /v2/secrets. */
  readonly secretStore?: KeyStore;
  readonly awaitSecrets?: ProcessContext["awaitSecrets"];
  readonly jobSecrets?: ProcessContext["jobSecrets"];
  readonly ingress?: ProcessContext["ingress"];
  readonly otherWorkloads?: ProcessContext["otherWorkloads"];
  readonly verbosity?: Verbosity;
}

/** The API for other frameworks of this process. */
export interface LocalServicesApi {
  /** Undefined unless the services are active in this process. */
  services(): Pick<Services, "quarantine" | "state" | "listen"> | undefined;
  /** Validates, authorizes and audits the request like one over HTTP. */
  request(request: LocalRequest): Promise<Reply>;
}

export type ServicesApi = LocalServicesApi & OtherWorkloads & Pick<ApiServer, "listen" | "close">;

/** The server does not accept connections until `listen` is called. */
export function createServicesApi(options: ServicesApiOptions): ServicesApi {
  const { leadership, clock, settings, otherRoutes = [] } = options;
  const current = () => leadership.now().services;
  const events = new EventHub(leadership, clock);
  const routes = new RouteFeed(leadership, clock);
  const streams = new OpenResponses(clock, options.logger);
  const processContext = (scope: RequestScope): ProcessContext => ({
    ...contextOf(options, scope),
    events,
    traffic: server.traffic,
  });
  const serve = (core: Services, route: Route, request: ApiRequest, scope: RequestScope) => {
    const { rights } = scope;
    const rejection = rights && checkTarget(rights, route, request);
    if (rejection !== undefined) return errorReply(rejection);
    const path = `/${request.params.id ?? ""}`;
    const refusal = core.quarantine?.refusalFor(path);
    if (refusal !== undefined && (rights?.mayView(path) ?? true))
      return message(refusal.status, refusal.message);
    const services = rights === undefined ? core : new RestrictedServices(core, rights);
    return route.handle({ ...processContext(scope), services }, request);
  };
  const withFallbacks = PROCESS_ROUTES.map((route) => ({
    ...route,
    fallback: (request: ApiRequest, scope: RequestScope) => route.handle(processContext(scope), request),
  }));
  const own = mount(FRAMEWORK, current, [...withFallbacks, ...SERVICE_ROUTES], serve);
  const server: ApiServer = new ApiServer({
    ...options,
    routes: [...own, ...otherRoutes],
    stream: {
      framework: FRAMEWORK,
      path: "/v2/events",
      openCount: () => events.subscriberCount + routes.size,
      handler() {
        const services = current();
        return services && eventStreamHandler(services, events, routes, streams);
      },
    },
    // As in Marathon.
    unknownPath: message(500, "URI not found"),
    namespaces: options.namespaces ?? { current: settings.namespaces, refresh: () => Promise.resolve() },
    leader() {
      const { services, address, isLeader = false } = leadership.now();
      return { isLeader: isLeader || services !== undefined, address };
    },
  });
  return {
    services: current,
    mounts: () => mountsAmong(current()?.state().desired.specs.values() ?? []),
    writers: () => writersAmong(current()?.state().desired.specs.values() ?? []),
    request: (request) => server.request(request),
    listen: (host, port) => server.listen(host, port),
    close() {
      events.endAll();
      routes.end();
      return server.close();
    },
  };
}

function contextOf(
  {
    leadership,
    settings,
    serverInfo,
    clock,
    logger,
    secretStore,
    awaitSecrets,
    jobSecrets,
    ingress,
    otherWorkloads,
    verbosity = FIXED_VERBOSITY,
  }: ServicesApiOptions,
  { rights, namespaces }: RequestScope,
): Omit<ProcessContext, "events" | "traffic"> {
  return {
    rights,
    secretStore,
    awaitSecrets,
    jobSecrets,
    ingress,
    otherWorkloads,
    settings: {
      ...settings,
      get namespaces() {
        return namespaces();
      },
    },
    clock,
    logger,
    verbosity,
    serverInfo: { ...serverInfo, address: leadership.now().address ?? "" },
    abdicate: () => leadership.abdicate(),
  };
}

/** Rejects a request for a forbidden app or pod whether or not it exists, so that the response can name the rule. */
function checkTarget(rights: Rights, route: Route, { params: { id } }: ApiRequest): Rejection | undefined {
  if (id === undefined || id.endsWith("*") || !/^\/v2\/(apps|pods|queue)\//.test(route.path))
    return undefined;
  const path = absolutePath(`/${id}`);
  if (route.permission === "change") return rights.checkChange(path);
  // Clients try a name as an app and as a pod before they try it as a group.
  return rights.mayView(`${path}/%`) ? undefined : rights.checkView(path);
}
