// Traefik's configuration and Prometheus' targets, computed from a scheduler in a virtual cluster.
import { expect, test } from "vitest";
import { DEFAULT_WORKLOAD_POLICY } from "../../../../src/access/workload-policy.ts";
import { RestrictedServices } from "../../../../src/frameworks/services/api/auth/restricted-services.ts";
import type { ApiContext } from "../../../../src/frameworks/services/api/context.ts";
import {
  getTraefikConfiguration,
  listLabelErrors,
  listPrometheusTargets,
} from "../../../../src/frameworks/services/api/handlers/discovery.ts";
import type { Handler } from "../../../../src/frameworks/services/api/routes.ts";
import type { ApiRequest } from "../../../../src/frameworks/shared/api/request.ts";
import type { Rights } from "../../../../src/frameworks/shared/auth/rights.ts";
import { NO_NAMESPACES } from "../../../../src/frameworks/shared/definitions/namespaces.ts";
import { deployed, instancesOf, running, SECOND, taskIdsOf } from "./core/scenario.ts";
import type { World } from "./core/world.ts";
import { app } from "./placement/samples.ts";

const RULE = "traefik.http.routers.web.rule";
const PORT = "traefik.http.services.web.loadbalancer.server.port";
const portDefinitions = [
  { port: 0, name: "http", protocol: "tcp" },
  { port: 0, name: "admin", protocol: "tcp" },
] as const;

function deploy(id: string, labels: Record<string, string>, world?: World): Promise<World> {
  return deployed({ [id]: app({ id, labels, portDefinitions }) }, world);
}

/** Returns the JSON body for a user who may view the ids that start with `prefix`. */
async function get(handle: Handler, world: World, prefix = "/", namespaces = NO_NAMESPACES) {
  const mayView = (id: string) => id.startsWith(prefix);
  const rights = { mayViewAll: false, mayView, mayChange: mayView } as Rights;
  const context = {
    services: new RestrictedServices(world.services, rights),
    settings: { namespaces },
  } as unknown as ApiContext;
  const { content } = await handle(context, { query: new URLSearchParams() } as ApiRequest);
  return JSON.parse(JSON.stringify(content?.kind === "json" ? content.value : null));
}

function portsOf(world: World): readonly number[] {
  return Object.values(instancesOf(world)[0]?.tasks ?? {})[0]?.hostPorts ?? [];
}

test("traefik.enable alone gives a router for the app's name and a service for its first port", async () => {
  const world = await deploy("/shop/web", { "traefik.enable": " True" });
  await deploy("/plain", {}, world);
  await deploy("/off", { "traefik.enable": "false", [RULE]: "Host(`off`)" }, world);
  const servers = [{ url: expect.stringMatching(`^http://.+:${portsOf(world)[0]}$`) }];
  expect((await get(getTraefikConfiguration, world)).http).toEqual({
    routers: { shop_web__default: { rule: "Host(`shop-web`)", service: "shop_web__default" } },
    services: { shop_web__default: { loadBalancer: { passHostHeader: true, servers } } },
  });
});

test.each(["admin", "name:admin", " index:1"])("the port label %j selects the second port", async (port) => {
  const world = await deploy("/web", {
    [PORT]: port,
    "prometheus.io/scrape": "TRUE",
    "prometheus.io/port": port,
  });
  const address = expect.stringMatching(`:${portsOf(world)[1]}$`);
  const { services } = (await get(getTraefikConfiguration, world)).http;
  expect(services.web__web.loadBalancer.servers).toEqual([{ url: address }]);
  expect(await get(listPrometheusTargets, world)).toMatchObject([
    { targets: [address], labels: { service: "/web" } },
  ]);
  expect([
    await get(getTraefikConfiguration, world, "/x"),
    await get(listPrometheusTargets, world, "/x"),
  ]).toEqual([{}, []]);
});

test.each([
  ["traefik.http.routers.web.rul", "x", 'did you mean "rule"'],
  ["traefik.http.routers.web.priority", "high", "whole number"],
  ["traefik.http.routers.__proto__.rule", "Host(`a`)", "invalid name"],
  ["traefik.http.routers.web.middlewares", "auth", "do not define"],
  ["traefik.http.routers.web", "true", "incomplete"],
  ["traefik.http.middlewares.m.ratelimit.period", "1 day", "duration"],
  ["traefik.http.middlewares.m.addprefix.prefix", "/\u0085", "cannot read"],
  ["traefik.frontend.rule", "Host:a", "not supported"],
  ["traefik.enable", "yes", "true or false"],
  [RULE, "Host(example.com)", "such as"],
  [PORT, "index:2", "service's ports"],
  ["prometheus.io/scrape", "yes", "true or false"],
])("the invalid label %s=%j is reported and affects only its app", async (label, value, message) => {
  const world = await deploy("/good", { [RULE]: '!Path("/)") && (Host(`a`) || Host(`b`))' });
  await deploy("/bad", { [label]: value }, world);
  expect(Object.keys((await get(getTraefikConfiguration, world)).http.routers)).toEqual(["good__web"]);
  expect((await get(listLabelErrors, world)).errors).toEqual([
    { id: "/bad", label, message: expect.stringContaining(message) },
  ]);
});

test("a rule stays with its first user, even against an older app, and the loser does not learn who that is", async () => {
  const world = await deploy("/a", {});
  await deploy("/shop", { [RULE]: "Host(`shop`)" }, world);
  await deploy("/a", { [RULE]: 'Host( "SHOP" )' }, world);
  await deploy("/shop", { [RULE]: "Host(`shop`)", version: "2" }, world);
  expect(Object.keys((await get(getTraefikConfiguration, world)).http.routers)).toEqual(["shop__web"]);
  const { errors } = await get(listLabelErrors, world, "/a");
  expect(errors).toEqual([{ id: "/a", label: RULE, message: expect.not.stringContaining("/shop") }]);
});

test.each([
  [{ "traefik.enable": "true" }, 5],
  [{ "traefik.enable": "true", TEPUI_SHUTDOWN_DELAY_SECONDS: "20" }, 20],
])(
  "an instance with the labels %j is killed %i s after it leaves the configuration",
  async (labels, seconds) => {
    const world = await running({ labels, portDefinitions });
    const [taskId] = taskIdsOf(world);
    const stateOf = () => world.tasksOf("/web").find(({ info }) => info.task_id.value === taskId)?.state;
    await world.runUntilSettled(world.services.kill([instancesOf(world)[0]?.id ?? ""], { scale: true }));
    const { services } = (await get(getTraefikConfiguration, world)).http;
    expect(services.web__default.loadBalancer.servers).toBeUndefined();
    await world.clock.advance((seconds - 1) * SECOND);
    expect(stateOf()).toBe("TASK_RUNNING");
    await world.clock.advance(2 * SECOND);
    expect(stateOf()).not.toBe("TASK_RUNNING");
  },
);

const SHOP = { policies: new Map([["shop", DEFAULT_WORKLOAD_POLICY]]), hasClusterNetwork: true };

test.each([
  ["middlewares.m.forwardAuth.address", "http://auth.example"],
  ["middlewares.m.forwardauth.tls.key", "/run/secrets/site.key"],
  ["middlewares.m.basicauth.usersfile", "/etc/users"],
  ["middlewares.m.DigestAuth.UsersFile ", "/etc/users"],
  ["middlewares.m.chain.middlewares", "shop_api__m@http, bank_api__m@http"],
  ["middlewares.m.errors.service", "shop-2_api__web@http"],
  ["routers.web.service", "api@internal"],
  ["routers.web.service", "api@internal@docker"],
  ["routers.web.middlewares", "shop_auth@file"],
  ["routers.web.tls.options", "old@file"],
  ["routers.web.tls.certresolver", "acme"],
  ["services.web.loadbalancer.serverstransport", "mtls@file"],
  ["services.web.loadbalancer.server.port", "5051"],
  ["services.web.loadbalancer.healthcheck.port", "5051"],
  ["services.web.loadbalancer.healthcheck.path", "//other.example/"],
  ["services.web.loadbalancer.healthcheck.path", "http://other.example/"],
  ["services.web.loadbalancer.healthcheck.followredirects", "true"],
])("a service in a namespace gets no routes with %s=%s, and other services do", async (option, value) => {
  const label = `traefik.http.${option}`;
  const world = await deploy("/shop/web", { [label]: value });
  await deploy("/other", { [label]: value }, world);
  const { http } = await get(getTraefikConfiguration, world, "/", SHOP);
  expect(Object.keys(http.routers)).toEqual([expect.stringMatching(/^other__/)]);
  expect(JSON.stringify(http)).not.toContain("shop_web");
  expect((await get(listLabelErrors, world, "/", SHOP)).errors).toEqual([
    { id: "/shop/web", label, message: expect.stringContaining("not allowed in namespace 'shop'") },
  ]);
});

test("a namespace's services share middlewares, and their health checks follow no redirects", async () => {
  const labels = {
    "traefik.http.routers.web.middlewares": "m@docker, shop_api__m@http",
    "traefik.http.middlewares.m.compress": "true",
    "traefik.http.services.web.loadbalancer.healthcheck.path": "/health",
  };
  const world = await deploy("/shop/web", labels);
  await deploy("/shop-web", { ...labels, [RULE]: "Host(`other`)" }, world);
  const { routers, services } = (await get(getTraefikConfiguration, world, "/", SHOP)).http;
  expect(routers.shop_web__web.middlewares).toEqual(["shop_web__m", "shop_api__m@http"]);
  expect(services.shop_web__web.loadBalancer.healthCheck).toEqual({
    path: "/health",
    followRedirects: false,
  });
  expect(services["shop-web__web"].loadBalancer.healthCheck).toEqual({ path: "/health" });
});
