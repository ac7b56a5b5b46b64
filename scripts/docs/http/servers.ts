// Joins each server's route table with its documentation, and fails if they do not list the same routes.

import { join } from "node:path";
import { DECLARATIONS } from "../../../src/api/endpoints/routes.ts";
import { ACCESS_ROUTES } from "../../../src/api/routes/access.ts";
import { AGENT_ROUTES } from "../../../src/api/routes/agents.ts";
import { BACKUP_ROUTES } from "../../../src/api/routes/backups.ts";
import { CLUSTER_ROUTES, INTERNAL_ROUTES } from "../../../src/api/routes/cluster.ts";
import { FRAMEWORK_ROUTES } from "../../../src/api/routes/frameworks.ts";
import { IMAGE_ROUTES } from "../../../src/api/routes/images.ts";
import { NAMESPACE_ROUTES } from "../../../src/api/routes/namespaces.ts";
import { NETWORK_ROUTES } from "../../../src/api/routes/networks.ts";
import { VOLUME_ROUTES } from "../../../src/api/routes/volumes.ts";
import {
  AGENT_CALLS,
  AGENT_PATHS,
  type AgentPathSpec,
  EXECUTOR_CALLS,
} from "../../../src/contract/calls/agent-calls.ts";
import type { CallSpec } from "../../../src/contract/calls/call-spec.ts";
import { MASTER_CALLS, SCHEDULER_CALLS } from "../../../src/contract/calls/master-calls.ts";
import { DNS_HTTP_PATHS } from "../../../src/dns/http-api.ts";
import { HISTORY_PATHS } from "../../../src/history/handler.ts";
import { DEFAULT_PORTS, SERVICES_PORT_OFFSET_WITH_DOCKER } from "../../../src/kernel/address.ts";
import { code, row, table } from "../markdown.ts";
import { ROOT } from "../program.ts";
import { AGENT_SUMMARIES, EXECUTOR_SUMMARIES, MASTER_SUMMARIES, SCHEDULER_SUMMARIES } from "./calls.ts";
import { declaredDocs, documentedName, type Tables } from "./declared.ts";
import { DNS_DOCS } from "./dns-docs.ts";
import { historyDocs } from "./history-docs.ts";
import { CHRONOS_DOCS, METRONOME_DOCS, RUNS_DOCS } from "./jobs-docs.ts";
import { MESOS_DOCS, STORE_DOCS } from "./master-docs.ts";
import { AGENT_DOCS } from "./node-docs.ts";
import {
  content,
  json,
  mesos,
  type OperationDoc,
  type RouteDocs,
  type Schema,
  TEXT,
  typed,
} from "./operation.ts";
import { SERVICES_DOCS } from "./services-docs.ts";
import { SERVICES_ROUTES } from "./services-routes.ts";
import type { Schemas } from "./type-schemas.ts";

export interface Server {
  readonly name: string;
  readonly port: number;
  /** Every path is also served under this prefix. */
  readonly aliasPrefix?: string;
  readonly groups: readonly {
    readonly title: string;
    readonly intro: string;
    readonly operations: readonly Operation[];
  }[];
}

export interface Operation extends OperationDoc, Route {
  readonly method: string;
  readonly path: string;
}

interface Route {
  readonly permissions: readonly string[];
  readonly isPublic?: boolean;
  readonly isLeaderOnly?: boolean;
  /** A Markdown table of the endpoint's v1 calls. */
  readonly calls?: string;
  /** The error responses that follow from the route table. */
  readonly responses: OperationDoc["responses"];
}

type Routes = ReadonlyMap<string, Route>;
type Section = readonly [title: string, intro: string, docs: RouteDocs];
type Calls = readonly (readonly [type: string, call: CallSpec])[];

/** Mesos-DNS' default. Tepui serves this API only with `--dns-http-port`. */
const DNS_HTTP_PORT = 8123;

export const DECLARING_FILES = [join(ROOT, "src/api/routes/index.ts")];

export function servers(schemas: Schemas): readonly Server[] {
  const declared = (tables: Tables) => declaredDocs(schemas, tables);
  const master = documentedGroups(masterRoutes(), [
    [
      "Master: operator API",
      "The Mesos v1 operator API.",
      {
        "POST /api/v1": callsDoc(
          "an operator call",
          mesos("MasterCall"),
          mesos("MasterResponse"),
          mesos("MasterEvent"),
        ),
      },
    ],
    [
      "Master: scheduler API",
      "The Mesos v1 scheduler API. Every call after `SUBSCRIBE` must repeat the `Mesos-Stream-Id` header of its response.",
      {
        "POST /api/v1/scheduler": callsDoc(
          "a scheduler call",
          mesos("SchedulerCall"),
          mesos("SchedulerEvent"),
        ),
      },
    ],
    ["Master: Mesos endpoints", "The Mesos endpoints that predate the v1 API, and metrics.", MESOS_DOCS],
    [
      "Master: cluster",
      "Raft membership, upgrades, usage and scheduling diagnostics.",
      declared({ CLUSTER_ROUTES }),
    ],
    ["Master: authentication", "Tokens, certificates and permission checks.", declared({ ACCESS_ROUTES })],
    [
      "Master: namespaces",
      "Teams, with their members, quota and workload policy.",
      declared({ NAMESPACE_ROUTES }),
    ],
    [
      "Master: agents and pools",
      "Pools, drains, maintenance windows and log forwarding.",
      declared({ AGENT_ROUTES }),
    ],
    [
      "Master: cluster network",
      "Subnets, named networks and virtual addresses.",
      declared({ NETWORK_ROUTES }),
    ],
    ["Master: named volumes", "Storage that outlives tasks and frameworks.", declared({ VOLUME_ROUTES })],
    [
      "Master: volume backups",
      "The backup repository, and the backups and restores of named volumes.",
      declared({ BACKUP_ROUTES }),
    ],
    [
      "Master: cluster images",
      "The catalog of the images that agents store for a namespace or principal.",
      declared({ IMAGE_ROUTES }),
    ],
    [
      "Master: frameworks",
      "What frameworks use besides the scheduler API and the store.",
      declared({ FRAMEWORK_ROUTES }),
    ],
    ["Master: key-value store", "Replicated storage for frameworks.", STORE_DOCS],
    [
      "Master: history",
      "The cluster at any point in the retained log. Percent-encode slashes in IDs.",
      historyDocs(schemas),
    ],
    [
      "Master: internal",
      "Tepui's own components use these endpoints. They are not meant for other clients.",
      declared({ INTERNAL_ROUTES }),
    ],
  ]);
  const agent = documentedGroups(agentRoutes(), [
    [
      "Agent: operator API",
      "The Mesos v1 agent API.",
      {
        "POST /api/v1": callsDoc(
          "an agent call",
          mesos("AgentCall"),
          mesos("AgentResponse"),
          mesos("AgentProcessIO"),
        ),
      },
    ],
    [
      "Agent: executor API",
      "The Mesos v1 executor API. On a secured cluster, an executor sends `MESOS_EXECUTOR_AUTHENTICATION_TOKEN` as its bearer token.",
      {
        "POST /api/v1/executor": callsDoc("an executor call", mesos("ExecutorCall"), mesos("ExecutorEvent")),
      },
    ],
    ["Agent: endpoints", "State, metrics and sandbox files.", AGENT_DOCS],
  ]);
  const services = documentedGroups(servicesRoutes(), [
    [
      "Services",
      "Compatible with Marathon's REST API. The ID of an app, pod or group and the name of a secret may contain slashes.",
      SERVICES_DOCS,
    ],
    [
      "Jobs: runs by ID",
      "A request for several runs lists those for which it failed in `errors`.",
      RUNS_DOCS,
    ],
    ["Jobs: Metronome API", "Compatible with Metronome's REST API.", METRONOME_DOCS],
    [
      "Jobs: Chronos API",
      "The same jobs through Chronos' REST API. Each path also works without `/v1`.",
      CHRONOS_DOCS,
    ],
  ]);
  const dns = documentedGroups(dnsRoutes(), [
    [
      "DNS",
      "Compatible with the HTTP API of Mesos-DNS. If the masters require authentication for reads, this port refuses `/v1/config`, `/v1/enumerate` and `/v1/axfr`. Request those below `/tepui/v1/dns` on a master's API.",
      DNS_DOCS,
    ],
  ]);
  return [
    { name: "master", port: DEFAULT_PORTS.api, aliasPrefix: "/master", groups: master },
    { name: "agent", port: DEFAULT_PORTS.agent, aliasPrefix: "/slave(1)", groups: agent },
    { name: "services", port: DEFAULT_PORTS.api + SERVICES_PORT_OFFSET_WITH_DOCKER, groups: services },
    { name: "dns", port: DNS_HTTP_PORT, groups: dns },
  ];
}

/** @throws if a route has no documentation, or documentation has no route */
export function documentedGroups(routes: Routes, sections: readonly Section[]): Server["groups"] {
  const undocumented = [...routes.keys()].filter((name) => !sections.some(([, , docs]) => name in docs));
  if (undocumented.length > 0)
    throw new Error(`Document these routes in scripts/docs/http: ${undocumented.join(", ")}`);
  return sections.map(([title, intro, docs]) => ({
    title,
    intro,
    operations: Object.entries(docs).flatMap(([name, each]) => {
      const route = routes.get(name);
      if (route === undefined) throw new Error(`${name} is documented, but is not a route`);
      const [method = "", path = ""] = name.split(" ");
      return [each].flat().map((doc) => ({
        ...route,
        ...doc,
        method,
        path: path + (doc.suffix ?? ""),
        responses: { ...route.responses, ...doc.responses },
      }));
    }),
  }));
}

function masterRoutes(): Routes {
  const paths = DECLARATIONS.map(({ name, spec }): [string, Route] => [
    documentedName(name),
    mesosRoute(spec.needs, spec.isPublic === true, spec.servedBy === "leader"),
  ]);
  const route = mesosRoute([], false, true);
  return new Map(paths.flatMap(expandHistory))
    .set("POST /api/v1", { ...route, calls: callTable(Object.entries(MASTER_CALLS), MASTER_SUMMARIES) })
    .set("POST /api/v1/scheduler", {
      ...route,
      calls: callTable(Object.entries(SCHEDULER_CALLS), SCHEDULER_SUMMARIES),
    });
}

/** The master's table has one entry for all history paths. The master serves `live` itself. */
function expandHistory([name, route]: readonly [string, Route]): readonly (readonly [string, Route])[] {
  if (name !== "GET /tepui/v1/history") return [[name, route]];
  return [...HISTORY_PATHS, "live"].map((path) => [`${name}/${path}`, route]);
}

function agentRoutes(): Routes {
  const route = mesosRoute([], false, false);
  const byType = (calls: typeof AGENT_CALLS | typeof EXECUTOR_CALLS): Calls =>
    calls.map((call) => [call.type, call]);
  return new Map(
    AGENT_PATHS.flatMap(({ path, methods = ["GET"], needs, isPublic }: AgentPathSpec) =>
      methods.map((method) => [`${method} ${path}`, mesosRoute(needs, isPublic === true, false)] as const),
    ),
  )
    .set("POST /api/v1", { ...route, calls: callTable(byType(AGENT_CALLS), AGENT_SUMMARIES) })
    .set("POST /api/v1/executor", { ...route, calls: callTable(byType(EXECUTOR_CALLS), EXECUTOR_SUMMARIES) });
}

function mesosRoute(permissions: readonly string[], isPublic: boolean, isLeaderOnly: boolean): Route {
  const responses: Route["responses"] = {
    ...(isLeaderOnly && { 307: ["`Location` names the leader."], 503: ["No leader is available.", TEXT] }),
    ...(!isPublic && { 401: ["Not authenticated."], 403: ["Not authorized."] }),
  };
  return { permissions, isPublic, isLeaderOnly, responses };
}

function servicesRoutes(): Routes {
  const unversioned = ({ path }: { readonly path: string }): boolean => path.startsWith("/scheduler/");
  const routes = SERVICES_ROUTES.filter((each) => !unversioned(each));
  // The server handles /ping and /v2/events before it consults the table.
  const events = { method: "GET", path: "/v2/events", permission: "view" };
  return new Map<string, Route>(
    [...routes, events].map(({ method, path, permission }) => [
      `${method} ${path.replaceAll("+}", "}")}`,
      {
        permissions: [permission === "view" ? "view_services" : "change_services"],
        responses: {
          401: ["Not authenticated."],
          403: ["Not authorized.", typed("Message")],
          ...(path.includes("{") && { 404: ["Not found.", typed("Message")] }),
        },
      },
    ]),
  ).set("GET /ping", { permissions: [], isPublic: true, responses: {} });
}

function dnsRoutes(): Routes {
  return new Map(
    DNS_HTTP_PATHS.map((path) => [`GET ${path}`, { permissions: [], isPublic: true, responses: {} }]),
  );
}

function callsDoc(call: string, request: Schema, ...responses: readonly Schema[]): OperationDoc {
  const protobuf = content("application/x-protobuf");
  return {
    summary: `Send ${call}`,
    body: { ...json(request), ...protobuf },
    responses: {
      200: [
        "The response, if the call has one. A stream is a sequence of messages in RecordIO framing.",
        { ...json({ anyOf: responses }), ...protobuf },
      ],
      202: ["The call was accepted."],
      400: ["The call is not valid.", TEXT],
    },
  };
}

function callTable(calls: Calls, summaries: Readonly<Record<string, string>>): string {
  const responses = { message: "message", nothing: "empty", records: "stream" };
  return table(
    ["Call", "Summary", "Response", "Permissions"],
    calls.map(([type, { response, needs }]) =>
      row([code(type), summaries[type] ?? "", responses[response], needs.map(code).join(", ")]),
    ),
  );
}
