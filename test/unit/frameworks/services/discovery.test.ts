// Traefik's configuration and Prometheus' targets, computed from a scheduler in a virtual cluster.
import { expect, test } from "vitest";
import { RestrictedServices } from "../../../../src/frameworks/services/api/auth/restricted-services.ts";
import type { Rights } from "../../../../src/frameworks/services/api/auth/rights.ts";
import type { ApiContext } from "../../../../src/frameworks/services/api/context.ts";
import {
  getTraefikConfiguration,
  listLabelErrors,
  listPrometheusTargets,
} from "../../../../src/frameworks/services/api/handlers/discovery.ts";
import type { ApiRequest } from "../../../../src/frameworks/services/api/request.ts";
import type { Handler } from "../../../../src/frameworks/services/api/routes.ts";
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
async function get(handle: Handler, world: World, prefix = "/") {
  const rights = { mayViewAll: false, mayView: (id: string) => id.startsWith(prefix) } as Rights;
  const context = { services: new RestrictedServices(world.services, rights) } as unknown as ApiContext;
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
