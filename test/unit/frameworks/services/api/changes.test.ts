// The checks that a change of the services must pass.
// Guards: data.
import { expect, test, vi } from "vitest";
import { checkProxies, checkRoutes } from "../../../../../src/frameworks/services/api/guards/routes.ts";
import { checkChange } from "../../../../../src/frameworks/services/api/handlers/apply-edit.ts";
import { defaultSettings } from "../../../../../src/frameworks/services/definitions/index.ts";
import type {
  AppDefinition,
  PodDefinition,
} from "../../../../../src/frameworks/services/definitions/types.ts";
import { NO_NAMESPACES } from "../../../../../src/frameworks/shared/definitions/namespaces.ts";
import { ok } from "../../../../../src/kernel/result.ts";
import { app, pod, stateOf } from "./fake-services.ts";

type Definition = AppDefinition | PodDefinition;

const desiredOf = (...definitions: Definition[]) => stateOf(definitions).desired;
const MEMBERS = { TEPUI_MEMBERS: "true" };

function withMembers(id: string, volume: string): AppDefinition {
  const container = { type: "MESOS", volumes: [{ name: volume, containerPath: "data", mode: "RW" }] };
  return app(id, { labels: MEMBERS, instances: 2, container } as Partial<AppDefinition>);
}

test.each<[Definition, string | undefined]>([
  [{ ...pod("/shop/pod"), labels: MEMBERS }, "/shop/pod is a pod, and only an app can have members"],
  [
    { ...pod("/shop/pod"), labels: { TEPUI_RELEASE_COMMAND: "migrate" } },
    "/shop/pod is a pod, and TEPUI_RELEASE_COMMAND needs an app, whose one image and environment it can use",
  ],
  [app("/shop/db-2"), "/shop/db-2 is the name of a member of /shop/db"],
  [app("/shop/db-3"), undefined],
  [
    withMembers("/shop/cache", "data"),
    "the members of /shop/cache and /shop/db would both write to the volume shop/data-1; give each service its own volume name",
  ],
  [withMembers("/shop/cache", "cache"), undefined],
])("a new service beside one with two members is checked: case %#", (definition, error) => {
  const state = stateOf([withMembers("/shop/db", "data")]);
  const specs = new Map([...state.desired.specs, ...desiredOf(definition).specs]);
  const checked = checkChange(state.desired, ok({ ...state.desired, specs }), state, defaultSettings);
  expect(checked.ok ? undefined : checked.error.body).toEqual(
    error && { message: "Object is not valid", details: [{ path: "/", errors: [error] }] },
  );
});

const labels = { "traefik.http.routers.web.rule": "Host(`a.example.com`)" };
const SITE = app("/web", { labels });
const TRAEFIK = { ...SITE, env: { TRAEFIK_PROVIDERS_HTTP_ENDPOINT: "http://leader/v2/discovery/traefik" } };

test.each<[string, Definition[], Definition[], number | undefined]>([
  ["updating a site is refused", [SITE], [{ ...SITE, cmd: "new" }], 422],
  ["creating a site passes", [], [SITE], undefined],
  ["deleting a site passes", [SITE], [], undefined],
  ["updating the proxy itself passes", [TRAEFIK], [{ ...TRAEFIK, cmd: "new" }], undefined],
])("while a proxy has outdated routes, %s", (_, before, after, status) => {
  const misrouting = [{ service: "/web", host: "h1" }] as never;
  expect(checkProxies(desiredOf(...before), desiredOf(...after), misrouting)?.status).toBe(status);
});

test.each([
  [app("/web"), 0],
  [SITE, 1],
])(
  "only a change to an app with routes searches all services for a proxy: case %#",
  (definition, searches) => {
    const next = desiredOf(definition);
    const values = vi.spyOn(next.specs, "values");
    expect(checkRoutes(desiredOf(), ok(next), NO_NAMESPACES).ok).toBe(true);
    expect(values).toHaveBeenCalledTimes(searches);
  },
);
