// Sends each request of table.md as each kind of user, and checks that the table has every route.
// Guards: access.
import { readFileSync } from "node:fs";
import { describe, expect, test } from "vitest";
import { SERVICES_ROUTES } from "../../../scripts/docs/http/services-routes.ts";
import { DECLARATIONS, findDeclaration, findEndpoint, findRoute } from "../../../src/api/endpoints/routes.ts";
import {
  AGENT_CALLS,
  AGENT_PATHS,
  type AgentPathSpec,
  EXECUTOR_CALLS,
} from "../../../src/contract/calls/agent-calls.ts";
import { MASTER_CALLS, SCHEDULER_CALLS } from "../../../src/contract/calls/master-calls.ts";
import { createRouter as createDockerRouter } from "../../../src/frameworks/docker/http/router.ts";
import type { MountedRoute } from "../../../src/frameworks/shared/api/route.ts";
import { createRouter } from "../../../src/frameworks/shared/api/routing.ts";
import { startAgent } from "./agent.ts";
import { ENGINE_ROUTES, startDocker, startServices } from "./frameworks.ts";
import { adminWithout, startMaster } from "./master.ts";
import { type Response, type Server, VARIABLE_VALUE } from "./server.ts";
import { ROWS, type Row, STRANGERS, USERS } from "./table.ts";

interface Section {
  readonly routes: readonly string[];
  /** Returns the route that serves a row's request. By default, a row has the name of its route. */
  routeOf?(method: string, path: string): string | undefined;
  start(): Promise<Server>;
}

const nameOf = ({ method, path }: { readonly method: string; readonly path: string }) => `${method} ${path}`;
const servicesRouter = createRouter(SERVICES_ROUTES as readonly MountedRoute[]);
const dockerRouter = createDockerRouter(ENGINE_ROUTES);
/** The server handles these itself. */
const UNLISTED_SERVICES_ROUTES = ["GET /ping", "GET /v2/events"];

const SECTIONS: Readonly<Record<string, Section>> = {
  "Masters: operator API": { routes: Object.keys(MASTER_CALLS), start: startMaster },
  "Masters: scheduler API": {
    routes: Object.keys(SCHEDULER_CALLS),
    start: () => startMaster("/api/v1/scheduler"),
  },
  "Masters: endpoints": {
    routes: DECLARATIONS.map(({ name }) => name),
    routeOf(method, path) {
      const { route, rest = "" } = findRoute(path) ?? {};
      const endpoint = typeof route === "object" ? findEndpoint(route, method) : undefined;
      return endpoint && findDeclaration(endpoint, rest)?.name;
    },
    start: startMaster,
  },
  "Agents: operator API": { routes: AGENT_CALLS.map(({ type }) => type), start: startAgent },
  "Agents: executor API": {
    routes: EXECUTOR_CALLS.map(({ type }) => type),
    start: () => startAgent("/api/v1/executor"),
  },
  "Agents: endpoints": {
    routes: AGENT_PATHS.flatMap(({ path, methods = ["GET"] }: AgentPathSpec) =>
      methods.map((method) => nameOf({ method, path })),
    ),
    start: startAgent,
  },
  "Services, jobs and Kubernetes clusters": {
    routes: [...SERVICES_ROUTES.map(nameOf), ...UNLISTED_SERVICES_ROUTES],
    routeOf(method, path) {
      const match = servicesRouter(method, path);
      return match.kind === "found" ? nameOf(match.route) : undefined;
    },
    start: startServices,
  },
  "Docker's Engine API": {
    routes: ENGINE_ROUTES.map(nameOf),
    routeOf: (method, path) => nameOf(dockerRouter(method, path).route),
    start: startDocker,
  },
};

/** The scheduler API refuses as Mesos does: with an ERROR event, or with a 400 for another principal's framework. */
function isRefusal({ status, text }: Response): boolean {
  if (status === 200) return text.includes('"type":"ERROR"') && text.includes("not authorized");
  return status === 400 ? text.includes("does not match principal") : status === 401 || status === 403;
}

/** The actions on many runs respond with 200, and report a status for each run that has failed. */
function withStatusOfRun({ route }: Row, { status, text }: Response): Response {
  const hasErrors = status === 200 && route.startsWith("POST /v1/runs/actions/");
  return { status: (hasErrors && JSON.parse(text).errors[0]?.status) || status, text };
}

function cellOf(row: Row, user: string, response: Response, ofAdmin: Response): string {
  if (isRefusal(response)) return "-";
  if (response.status !== row.status) return String(response.status);
  const isFiltered =
    ofAdmin.status === 200 && ofAdmin.text.includes("shop") && !response.text.includes("shop");
  if (isFiltered) return "own";
  if (!user.endsWith("viewer")) return "yes";
  if (response.text.includes(VARIABLE_VALUE)) return "the values of variables";
  return ofAdmin.text.includes(VARIABLE_VALUE) ? "names" : "yes";
}

async function sendAndReset(server: Server, user: string, row: Row): Promise<Response> {
  const response = await server.send(user, row);
  await server.reset();
  return withStatusOfRun(row, response);
}

async function findWrongCells(server: Server, row: Row): Promise<readonly string[]> {
  const wrong: string[] = [];
  const ofAdmin = await sendAndReset(server, "admin", row);
  for (const user of [...USERS, ...STRANGERS]) {
    const response = user === "admin" ? ofAdmin : await sendAndReset(server, user, row);
    const cell = cellOf(row, user, response, ofAdmin);
    const expected = row.cells[user] ?? row.cells.anon;
    if (cell !== expected)
      wrong.push(`${row.name} as ${user}: ${cell}, not ${expected}: ${response.text.slice(0, 200)}`);
  }
  return wrong;
}

describe.each(Object.entries(SECTIONS))("%s", (title, { routes, routeOf, start }) => {
  const rows = ROWS.filter(({ section }) => section === title);

  test("every route has a row, and every row a route", () => {
    const covered = rows.map(({ route }) => {
      const [method = "", path = ""] = route.split(" ");
      return routeOf?.(method, path) ?? route;
    });
    expect({
      withoutRow: routes.filter((route) => !covered.includes(route)),
      withoutRoute: covered.filter((route) => !routes.includes(route)),
    }).toEqual({ withoutRow: [], withoutRoute: [] });
  });

  test("each kind of user has the rights in the table", async () => {
    const server = await start();
    const wrong: string[] = [];
    for (const row of rows) wrong.push(...(await findWrongCells(server, row)));
    expect(wrong).toEqual([]);
  });

  for (const row of rows.filter(({ secondRight }) => secondRight !== undefined))
    test(`${row.name} also needs ${row.secondRight}`, async () => {
      const [server, right = ""] = [await start(), row.secondRight];
      const plain = rows.find(({ route }) => route === row.route) ?? row;
      expect(await sendAndReset(server, adminWithout(right), plain)).toMatchObject({ status: plain.status });
      const response = await sendAndReset(server, adminWithout(right), row);
      // A drain reports a move that is not authorized as an obstacle.
      const isObstacle = response.status === 409 && response.text.includes(right);
      expect(isRefusal(response) || isObstacle, `${response.status} ${response.text}`).toBe(true);
    });
});

test("every row is in a section that is tested", () => {
  expect([...new Set(ROWS.map(({ section }) => section))]).toEqual(Object.keys(SECTIONS));
});

// Only the reference lists these, because their handlers parse the rest of the path.
test("every documented route below a path prefix of the masters has a row", () => {
  const reference = readFileSync(new URL("../../../docs/reference/openapi.json", import.meta.url), "utf8");
  const paths: Record<string, Record<string, { tags?: string[] }>> = JSON.parse(reference).paths;
  const documented = Object.entries(paths).flatMap(([path, operations]) =>
    Object.entries(operations)
      .filter(([, { tags }]) => tags?.[0]?.startsWith("Master: ") && path.startsWith("/tepui/"))
      .map(([method]) => nameOf({ method: method.toUpperCase(), path })),
  );
  const hasRow = (template: string): boolean => {
    const pattern = new RegExp(`^${template.replace("{target}", ".+").replaceAll(/\{\w+\}/g, "[^/]+")}$`);
    return ROWS.some(({ section, route }) => section === "Masters: endpoints" && pattern.test(route));
  };
  expect(documented).toContain("POST /tepui/v1/pools/{name}/sync");
  expect(documented.filter((template) => !hasRow(template))).toEqual([]);
});
