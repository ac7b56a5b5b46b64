// The failover options of routes, the guards of a change, and the labels of `--host`.
// Guards: data.
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { httpOptions } from "../../../../../src/cli/commands/daemons/http-ingress/flags.ts";
import { hostOptions, withHostLabels } from "../../../../../src/cli/flags/host-flags.ts";
import type { ApiContext } from "../../../../../src/frameworks/services/api/context.ts";
import { checkRoutes } from "../../../../../src/frameworks/services/api/guards/routes.ts";
import { applyEdit } from "../../../../../src/frameworks/services/api/handlers/apply-edit.ts";
import { defaultSettings, type Edit } from "../../../../../src/frameworks/services/definitions/index.ts";
import type { AppDefinition } from "../../../../../src/frameworks/services/definitions/types.ts";
import { OWN_TRAEFIK_OPTIONS } from "../../../../../src/frameworks/services/discovery/route-errors.ts";
import { traefikConfiguration } from "../../../../../src/frameworks/services/discovery/traefik.ts";
import { hostNamesOf } from "../../../../../src/frameworks/services/discovery/traefik-hosts.ts";
import {
  HTTP_OPTIONS,
  type Section,
} from "../../../../../src/frameworks/services/discovery/traefik-options.ts";
import { routingOf } from "../../../../../src/frameworks/services/ingress/http/routing.ts";
import type { DesiredState, RunSpec } from "../../../../../src/frameworks/services/model.ts";
import { NO_NAMESPACES } from "../../../../../src/frameworks/shared/definitions/namespaces.ts";
import { ok } from "../../../../../src/kernel/result.ts";
import { definitionOf, running, taskIdsOf, web as webSpecs } from "../core/scenario.ts";
import { app, pod } from "../placement/samples.ts";

const RULE = "traefik.http.routers.web.rule";
const VALID = { [RULE]: "Host(`a.example.com`)" };
const INGRESS = pod({ id: "/http-ingress", labels: { "http-ingress.release": "1" } });

function desired(...specs: readonly RunSpec[]): DesiredState {
  return { groups: new Map(), specs: new Map(specs.map((spec) => [spec.definition.id, spec])) };
}

const web = (labels: Record<string, string>, instances = 1) =>
  app({ id: "/web", labels, instances, portDefinitions: [{ port: 1 }] });
const isAccepted = (before: DesiredState, after: DesiredState) =>
  checkRoutes(before, ok(after), NO_NAMESPACES).ok;

test("a stored error does not keep a service from scaling, and a new one is refused", () => {
  const typo = { ...VALID, "traefik.http.routers.web.prority": "1" };
  expect(isAccepted(desired(web(typo)), desired(web(typo, 5)))).toBe(true);
  expect(isAccepted(desired(web(VALID)), desired(web(typo)))).toBe(false);
  expect(isAccepted(desired(web(typo)), desired(web({ ...typo, "traefik.htp.x": "1" })))).toBe(false);
  expect(isAccepted(desired(), desired(web({ [RULE]: "Host(`https://a.example.com`)" })))).toBe(false);
});

test.each([
  { "traefik.frontend.rule": "Host:a.example.com" },
  { "traefik.tcp.routers.db.rule": "HostSNI(`*`)" },
  { ...VALID, "traefik.http.routers.web.middlewares": "auth@file" },
])("labels for another Traefik are refused only with the HTTP ingress: %j", (labels) => {
  expect(isAccepted(desired(), desired(web(labels)))).toBe(true);
  expect(isAccepted(desired(INGRESS), desired(INGRESS, web(labels)))).toBe(false);
});

test("several instances get a connect timeout, retries and the service's own health check", async () => {
  const world = await running({ instances: 2, labels: VALID, portDefinitions: [{ port: 0 }] });
  const check = {
    protocol: "MESOS_HTTP",
    path: "/up?deep=1",
    intervalSeconds: 3,
    timeoutSeconds: 2,
  } as const;
  const httpWith = (healthChecks: NonNullable<AppDefinition["healthChecks"]>) => {
    const state = world.services.state();
    const definition = { ...definitionOf(world), healthChecks };
    const healthy = { isHealthy: true, consecutiveFailures: 0 };
    const instances = [...state.instances].map(([id, each]) => {
      const tasks = Object.entries(each.tasks).map(([name, task]) => [name, { ...task, health: healthy }]);
      return [id, { ...each, tasks: Object.fromEntries(tasks) }] as const;
    });
    const versions = new Map([
      ["/web", new Map([[definition.version, { kind: "app", definition } as const]])],
    ]);
    return traefikConfiguration(
      { ...state, versions, instances: new Map(instances) },
      [definition],
      NO_NAMESPACES,
    ).http;
  };
  expect(httpWith([check])).toMatchObject({
    routers: { web__web: { middlewares: ["tepui-failover"] } },
    serversTransports: { "tepui-failover": { forwardingTimeouts: { dialTimeout: "1s" } } },
    services: {
      web__default: {
        loadBalancer: {
          serversTransport: "tepui-failover",
          healthCheck: { path: "/up?deep=1", interval: "3s", timeout: "2s", followRedirects: false },
        },
      },
    },
  });
  // Any further option, such as `status`, could repeat a request that an instance has received.
  expect(httpWith([check])?.middlewares).toEqual({ "tepui-failover": { retry: { attempts: 10 } } });
  for (const other of [{ path: "//elsewhere/" }, { portIndex: 1 }, { protocol: "MESOS_TCP" as const }])
    expect(JSON.stringify(httpWith([{ ...check, ...other }]))).not.toContain("healthCheck");
});

test("--host accepts names as people write them, and a host keeps its router's labels", () => {
  const parse = (text: string) => hostOptions()[0]?.parseArg?.(text, []);
  expect(parse(" Shop.Example.COM. ,bücher.example,*.example.com")).toEqual([
    "shop.example.com",
    "xn--bcher-kva.example",
    "*.example.com",
  ]);
  for (const text of ["", "https://a.example", "a.example/shop", "a.example:443", "a`) || Host(`b"])
    expect(() => parse(text), text).toThrow("Expected a DNS name");
  const auth = (number: number) => ({ [`traefik.http.routers.host-${number}.middlewares`]: "auth" });
  const before = { ...withHostLabels({}, { host: ["a", "b"] }), ...auth(1), ...auth(2) };
  expect(withHostLabels(before, { host: ["b"] })).toEqual({
    "traefik.http.routers.host-2.rule": "Host(`b`)",
    ...auth(2),
  });
  expect(withHostLabels(before, { host: ["c", "b"] })).toEqual({
    ...before,
    "traefik.http.routers.host-1.rule": "Host(`c`)",
  });
});

const isAcceptedByIngress = (spec: RunSpec) => isAccepted(desired(INGRESS), desired(INGRESS, spec));

test("a label is accepted only if it takes effect", () => {
  const withOption = (option: string, value: string) => web({ ...VALID, [`traefik.http.${option}`]: value });
  expect(isAcceptedByIngress(withOption("middlewares.m.retry.status", "502-504"))).toBe(true);
  expect(isAcceptedByIngress(withOption("middlewares.m.errors.statusRewrites.502-504", "500"))).toBe(true);
  expect(isAcceptedByIngress(withOption("routers.web.observability.tracing", "false"))).toBe(true);
  for (const spec of [
    withOption("routers.web.tls.options", "modern"),
    withOption("routers.web.tls.domains[0].main", "*.example.com"),
    withOption("routers.web.observability.tracing", "true"),
    withOption("services.s.loadbalancer.serversTransport", "insecure"),
    withOption("middlewares.m.passtlsclientcert.pem", "true"),
    withOption("middlewares.m.basicauth.usersfile", "/users"),
    pod({ id: "/pod", labels: VALID }),
  ])
    expect([isAccepted(desired(), desired(spec)), isAcceptedByIngress(spec)]).toEqual([true, false]);
  for (const labels of [
    { TEPUI_MAINTENANCE: "true" },
    { TEPUI_REDIRECT_FROM: "www.example.com" },
    { ...VALID, TEPUI_REDIRECT_FROM: "a.example.com" },
  ])
    expect(isAcceptedByIngress(web(labels))).toBe(false);
});

test("the guide lists the supported middlewares, and the options that are refused", () => {
  const guide = readFileSync(new URL("../../../../../docs/guides/http-routing.md", import.meta.url), "utf8");
  const row = (title: string) =>
    guide
      .split(`\n| ${title} |`)[1]
      ?.split("\n")[0]
      ?.match(/(?<=[ (]`)[\w.]+(?=`)/g) ?? [];
  expect(row("Supported middlewares")).toEqual(Object.keys((HTTP_OPTIONS.middlewares as Section)["*"] ?? {}));
  expect(row("Only with your own Traefik").map((name) => name.toLowerCase())).toEqual(
    Object.keys(OWN_TRAEFIK_OPTIONS),
  );
  expect(row("Refused").length).toBeGreaterThan(5);
  for (const option of row("Refused"))
    for (const prefix of ["routers.web", "services.s", "services.s.loadbalancer", "middlewares.m"]) {
      const spec = web({ ...VALID, [`traefik.http.${prefix}.${option}`]: "1" });
      expect(
        JSON.stringify(checkRoutes(desired(INGRESS), ok(desired(INGRESS, spec)), NO_NAMESPACES)),
      ).toContain("unknown option");
    }
});

test("a redirected name is a host of the service, and leads to its namesake", async () => {
  const rule = "Host(`a.example.com`) || Host(`example.com`)";
  const labels = { [RULE]: rule, TEPUI_REDIRECT_FROM: " WWW.example.com., old.example " };
  const world = await running({ labels, portDefinitions: [{ port: 0 }] });
  expect(hostNamesOf(definitionOf(world)).slice(2)).toEqual(["www.example.com", "old.example"]);
  const { http } = traefikConfiguration(world.services.state(), [definitionOf(world)], NO_NAMESPACES);
  expect(Object.values(http?.middlewares ?? {})).toMatchObject([
    { redirectRegex: { replacement: "https://example.com$1", permanent: true } },
    { redirectRegex: { replacement: "https://a.example.com$1" } },
  ]);
});

test("maintenance replaces no instance, and routes are rebuilt only after a change", async () => {
  const world = await running({ labels: VALID, portDefinitions: [{ port: 0 }] });
  // The version is recorded as healthy only after a while.
  await world.clock.advance(60_000);
  const tasks = taskIdsOf(world);
  const state = world.services.state();
  let routing = routingOf(state, NO_NAMESPACES);
  const isRebuilt = () => {
    const last = routing;
    routing = routingOf(world.services.state(), { ...NO_NAMESPACES, policies: new Map() }, last);
    return routing !== last;
  };
  world.services.resetDelay("/web");
  await world.clock.advance(60_000);
  expect([world.services.state() === state, isRebuilt()]).toEqual([false, false]);
  await world.change(webSpecs({ ...definitionOf(world), labels: { ...VALID, TEPUI_MAINTENANCE: "yes" } }));
  await world.settle();
  expect([isRebuilt(), taskIdsOf(world)]).toEqual([true, tasks]);
  const { http } = traefikConfiguration(world.services.state(), [definitionOf(world)], NO_NAMESPACES);
  expect(http?.services?.[http.routers?.web__web?.service ?? ""]).toEqual({
    loadBalancer: { passHostHeader: true },
  });
  await world.runUntilSettled(world.services.kill([...state.instances.keys()]));
  await world.settle();
  expect([isRebuilt(), isRebuilt()]).toEqual([true, false]);
});

test("the addresses of a balancer are checked, because Traefik would not start", () => {
  const parse = (text: string) =>
    httpOptions()
      .find(({ long }) => long === "--trusted-proxies")
      ?.parseArg?.(text, "");
  expect(parse(" 10.0.0.0/24, 2001:db8::/32 10.1.1.1\r\n")).toBe("10.0.0.0/24,2001:db8::/32,10.1.1.1");
  for (const text of ["lb.example.com", "10.0.0.0/33", "10.0.0.0/", "0.0.0.0/0"])
    expect(() => parse(text), text).toThrow(text);
});

test.each([
  [false, 409],
  [true, 200],
])("maintenance needs a finalized upgrade: %s", async (isFinalized, status) => {
  const world = await running({ labels: VALID, portDefinitions: [{ port: 0 }] });
  const releases = { isSupported: async () => isFinalized };
  const services = Object.create(world.services, { releases: { value: releases } });
  const context = { services, settings: defaultSettings } as ApiContext;
  const spec = app({ ...definitionOf(world), labels: { ...VALID, TEPUI_MAINTENANCE: "true" } });
  const edit: Edit = { ids: ["/web"], change: () => ok(desired(spec)), ignoredFields: [] };
  const reply = applyEdit(context, ok(edit), {}, () => ({ status: 200 }));
  expect(await world.runUntilSettled(reply)).toMatchObject({ status });
});
