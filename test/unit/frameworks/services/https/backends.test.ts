// A site in which a proxy can use no instance is reported.
// Guards: nothing.
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, test } from "vitest";
import type { HealthCheck } from "../../../../../src/frameworks/services/discovery/traefik-model.ts";
import { backendProblems } from "../../../../../src/frameworks/services/ingress/http/backend-problems.ts";
import type { Site } from "../../../../../src/frameworks/services/ingress/http/sites.ts";
import {
  BackendProbes,
  probeBackend,
} from "../../../../../src/frameworks/services/ingress/traefik/backend-probes.ts";

const SITE: Site = {
  id: "/web",
  namespace: "",
  changedAt: 0,
  hosts: ["a.example"],
  routers: new Map(),
  services: ["web"],
  hasHealthCheck: true,
  errors: [],
  secret: undefined,
};

function routesTo(urls: readonly string[], healthCheck?: HealthCheck) {
  return {
    routers: { web: { rule: "Host(`a.example`)", service: "web" } },
    services: { web: { loadBalancer: { servers: urls.map((url) => ({ url })), healthCheck } } },
  };
}

test("the problem is pending at first, then critical, and ends with the first usable instance", async () => {
  let nowMs = 0;
  let removed: readonly string[] = [];
  const listening = new Set(["b"]);
  const probes = new BackendProbes({
    probe: async (url) => (listening.has(url) ? undefined : "refused"),
    removedServers: async () => removed,
    monotonicMs: () => nowMs,
  });
  const problemsAfter = async (ms: number, http: ReturnType<typeof routesTo>, site = SITE) => {
    nowMs += ms;
    const report = {
      key: "",
      taskId: "",
      revision: "",
      loadedAt: 1,
      errors: [],
      unusable: await probes.unusable(http),
    };
    const proxy = { service: "/http-ingress", agentId: "", host: "one", address: "", isStale: false, report };
    const { problems } = backendProblems([proxy])(site, { hosts: [], problems: [] });
    return problems.map(({ severity, message }) => `${severity}: ${message}`).join();
  };
  expect(await problemsAfter(0, routesTo(["a", "b"]))).toBe("");
  expect(await problemsAfter(0, routesTo(["a"]))).toMatch(/^pending/);
  expect(await problemsAfter(5_000, routesTo(["a", "c"]))).toBe(
    "critical: the proxy on one has no usable instance for a.example: refused",
  );
  expect(await problemsAfter(0, routesTo(["a", "c"]), { ...SITE, hasHealthCheck: false })).toMatch(
    /^pending/,
  );
  listening.add("c");
  expect(await problemsAfter(1_000, routesTo(["a", "c"]))).toBe("");
  removed = ["c"];
  expect(await problemsAfter(0, routesTo(["c"], { path: "/" }))).toContain(
    "the health check in the labels fails",
  );
  expect(await problemsAfter(0, routesTo([]))).toBe("");
});

test("a probe sends the health check of the labels, or else only connects", async () => {
  const server = createServer(({ headers }, response) =>
    response.writeHead(headers.host === "a" ? 200 : 400).end(),
  );
  await once(server.listen(0, "127.0.0.1"), "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const checks = [undefined, { hostname: "a" }, { path: "/up" }, { hostname: "a", status: 204 }];
  const reasons = await Promise.all(checks.map((check) => probeBackend(url, check)));
  await server[Symbol.asyncDispose]();
  expect(reasons.map((reason) => reason?.slice(-10))).toEqual([
    undefined,
    undefined,
    "status 400",
    "status 200",
  ]);
});
