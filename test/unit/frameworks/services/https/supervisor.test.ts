// What the supervisor gives to its Traefik, and to other processes on the agent.
// Guards: access.
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import type { HealthCheck } from "../../../../../src/frameworks/services/discovery/traefik-model.ts";
import type { ProxyRoutes } from "../../../../../src/frameworks/services/ingress/http/protocol.ts";
import { MachineProbes } from "../../../../../src/frameworks/services/ingress/traefik/machine-probes.ts";
import { TraefikSupervisor } from "../../../../../src/frameworks/services/ingress/traefik/supervisor.ts";

const ROUTES: ProxyRoutes = {
  configuration: {
    http: {
      routers: {
        site: { rule: "Host(`a`)", service: "web", entryPoints: ["web", "websecure", "tepui"] },
        challenges: { rule: "Host(`a`)", service: "web", entryPoints: ["web"] },
      },
      services: { web: { loadBalancer: { servers: [{ url: "http://a:1" }, { url: "http://b:1" }] } } },
    },
  },
  certificates: [{ certFile: "chain", keyFile: "private key" }],
  thumbprint: "thumbprint",
  machines: { a: ["a:1"], b: ["b:1"] },
};

async function start() {
  const [silent, aborted] = [new Set<string>(), [] as string[]];
  const probes = new MachineProbes({
    responds: async (address) => !silent.has(address),
    abort: async (addresses) => void aborted.push(addresses.join()),
    logger: { debug() {}, info() {}, warn() {}, error() {} },
  });
  const gateCalls: string[] = [];
  const gate = {
    close: async () => void gateCalls.push("close"),
    open: async () => void gateCalls.push("open"),
  };
  // The port of the test's own server, which is not Traefik's API.
  const other = createServer((_, response) => response.writeHead(404).end()).listen(0, "127.0.0.1");
  await once(other, "listening");
  onTestFinished(() => void other.close());
  const adminPort = (other.address() as AddressInfo).port;
  const supervisor = new TraefikSupervisor({
    key: "key",
    taskId: "",
    port: 0,
    adminPort,
    probes,
    gate,
    trustedProxies: ["10.0.0.0/24"],
    accessLog: { append: async () => undefined },
  });
  const server = await supervisor.listen();
  onTestFinished(() => void server.close());
  const get = (path: string, authorization = "") =>
    fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}${path}`, {
      headers: { authorization },
    });
  const configuration = async () => JSON.parse(await (await get("/configuration", "key")).text());
  return { supervisor, gateCalls, probes, silent, aborted, get, configuration };
}

test("Traefik starts only with routes, and only Traefik gets the private keys", async () => {
  const { supervisor, gateCalls, get, configuration } = await start();
  expect([(await get("/has-routes")).status, (await get("/health")).status]).toEqual([503, 503]);
  supervisor.accept({ time: 1, revision: "1", routes: ROUTES });
  expect([(await get("/has-routes")).status, (await get("/has-routes")).status]).toEqual([200, 200]);
  expect(gateCalls).toEqual(["close"]);
  for (const path of ["/configuration", "/access-log"])
    for (const guess of ["", "other"]) expect((await get(path, guess)).status).toBe(403);
  expect((await get("/.well-known/acme-challenge/..%2F..%2Fconfiguration")).status).toBe(404);
  expect(await (await get("/.well-known/acme-challenge/token")).text()).toBe("token.thumbprint");
  const { http, tls } = await configuration();
  expect(tls.certificates).toEqual(ROUTES.certificates);
  expect([http.routers.site.entryPoints, http.routers.challenges]).toEqual([["websecure"], undefined]);
});

test("a machine leaves the routes, and loses its connections, only while all of its ports are silent", async () => {
  const { supervisor, probes, silent, aborted, configuration } = await start();
  supervisor.accept({ time: 1, revision: "1", routes: ROUTES });
  const serversAfterRound = async () => {
    await probes.probe(ROUTES.machines);
    return (await configuration()).http.services.web.loadBalancer.servers.length;
  };
  silent.add("a:5051").add("b:1");
  expect([await serversAfterRound(), await serversAfterRound(), aborted]).toEqual([2, 2, []]);
  silent.add("a:1");
  expect([await serversAfterRound(), aborted.length]).toEqual([1, 0]);
  expect([await serversAfterRound(), aborted]).toEqual([1, ["a:1"]]);
  silent.add("b:5051");
  expect(await serversAfterRound()).toBe(2);
  silent.clear();
  silent.add("b:5051").add("b:1");
  await serversAfterRound();
  expect((await configuration()).http.services.web.loadBalancer.servers).toEqual([{ url: "http://a:1" }]);
});

test("allow lists and rate limits use X-Forwarded-For only for the requests that have it", async () => {
  const { supervisor, configuration } = await start();
  const middlewares = {
    all: { chain: { middlewares: ["office@http", "limit", "own", "all"] } },
    office: { ipAllowList: { sourceRange: ["192.0.2.1"] } },
    limit: { rateLimit: { average: 1 } },
    own: { ipAllowList: { ipStrategy: { depth: 2 } } },
  };
  const router = { rule: "Host(`a`)", service: "web" };
  const routers = { site: { ...router, middlewares: ["all"] }, other: { ...router, middlewares: ["own"] } };
  supervisor.accept({
    time: 1,
    revision: "1",
    routes: { ...ROUTES, configuration: { http: { routers, middlewares } } },
  });
  const ipStrategy = { excludedIPs: ["10.0.0.0/24"] };
  expect((await configuration()).http).toMatchObject({
    routers: {
      site: {
        rule: "(Host(`a`)) && !HeaderRegexp(`X-Forwarded-For`, `.`)",
        priority: 9,
        middlewares: ["all"],
      },
      "site~forwarded": { priority: 9, middlewares: ["all~forwarded"] },
      other: router,
    },
    middlewares: {
      ...middlewares,
      "all~forwarded": { chain: { middlewares: ["office~forwarded", "limit~forwarded", "own", "all"] } },
      "office~forwarded": { ipAllowList: { sourceRange: ["192.0.2.1"], ipStrategy } },
      "limit~forwarded": { rateLimit: { average: 1, sourceCriterion: { ipStrategy } } },
    },
  });
});

test("a copied health check sends the visitors' Host, is repeated soon, and removes no last instance", async () => {
  const { supervisor, configuration } = await start();
  const servers = [{ url: "http://a:1" }, { url: "http://b:1" }];
  const serviceWith = (healthCheck: HealthCheck) => ({
    loadBalancer: { passHostHeader: true, servers, healthCheck },
  });
  const http = {
    routers: {
      a: { rule: "Host(`*.example.com`) || Host(`a`)", service: "copied" },
      b: { rule: "Host(`b`)", service: "own" },
    },
    services: {
      copied: serviceWith({ headers: { "User-Agent": "tepui-check" } }),
      own: serviceWith({ path: "/" }),
    },
  };
  supervisor.accept({ time: 1, revision: "1", routes: { ...ROUTES, configuration: { http } } });
  const { routers, services } = (await configuration()).http;
  const { service, fallback } = services[routers.a.service].failover;
  expect(services[service].loadBalancer.healthCheck).toMatchObject({
    hostname: "a",
    unhealthyInterval: "2s",
  });
  expect(services[fallback]).toEqual({ loadBalancer: { passHostHeader: true, servers } });
  expect(services[routers.b.service]).toEqual(serviceWith({ path: "/", unhealthyInterval: "2s" }));
});
