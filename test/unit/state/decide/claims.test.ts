// The registry of published ports and host names.
import { expect, test } from "vitest";
import { parseResources } from "../../../../src/allocator/index.ts";
import { checkMemberClaims } from "../../../../src/api/store/claims.ts";
import type { Declaration } from "../../../../src/kernel/declarations/entry.ts";
import { asId } from "../../../../src/kernel/ids.ts";
import { claimConflicts } from "../../../../src/state/claims/conflicts.ts";
import { FORMAT_VERSION } from "../../../../src/state/format.ts";
import { usageOf } from "../../../../src/state/namespaces/used.ts";
import { Cluster, statusFields, taskSpec } from "../support/cluster.ts";
import { createNamespace } from "../support/namespaces.ts";

function change(name: string, path: string, claims: Declaration) {
  const put = [{ key: path, value: "", declares: { paths: [path], ...claims } }];
  return { kind: "change-store", store: { owner: "services", name }, expect: [], put, deleted: [] } as const;
}

function setUp() {
  const cluster = new Cluster();
  cluster.do({ kind: "raise-format", format: FORMAT_VERSION });
  cluster.do(createNamespace("shop", { policy: { max: { publishedPorts: 2 } } }));
  for (const name of ["bank", "lab"]) cluster.do(createNamespace(name, { policy: { privileged: true } }));
  const claim = (...args: Parameters<typeof change>) => {
    const { decision } = cluster.try(change(...args));
    return decision.kind === "rejected" ? decision.rejection.message : "accepted";
  };
  return { cluster, claim };
}

function resources(text: string) {
  const parsed = parseResources(text);
  if (!parsed.ok) throw new Error(parsed.error);
  return parsed.value;
}

test("a port belongs to one namespace and one framework, until its last entry is deleted", () => {
  const { cluster, claim } = setUp();
  const port = { ports: ["80"] };
  for (const path of ["/bank/a", "/bank/b"]) expect(claim("docker", path, port)).toBe("accepted");
  expect(claim("apps", "/shop/web", port)).toBe(
    "port 80 is already in use outside namespace 'shop'; choose another",
  );
  expect(claim("apps", "/web", port)).toContain("in use in a namespace");
  expect(claim("apps", "/bank/web", port)).toContain("in use by /bank/a");
  cluster.do({ ...change("docker", "", {}), put: [], deleted: ["/bank/a"] });
  expect(claim("apps", "/shop/web", port)).toContain("in use");
  cluster.do(change("docker", "/bank/b", {}));
  expect(claim("apps", "/shop/web", port)).toBe("accepted");
});

test("one change cannot give a port to two namespaces", () => {
  const { cluster } = setUp();
  const [shop, bank] = [
    change("apps", "/shop/a", { ports: ["80"] }),
    change("apps", "/bank/a", { ports: ["80"] }),
  ];
  expect(cluster.try({ ...shop, put: [...shop.put, ...bank.put] }).decision).toMatchObject({
    rejection: { code: "claim-refused", reason: "in-use" },
  });
  expect(cluster.try(change("apps", "/shop/a", { ports: ["1", "2", "3"] })).decision).toMatchObject({
    rejection: { code: "claim-refused", reason: "not-allowed" },
  });
});

test("a range needs a privileged namespace, and excludes everything but its framework's other ranges", () => {
  const { claim } = setUp();
  const range = { ports: ["30000-30999"] };
  expect(claim("own", "/shop/x", range)).toContain("needs the rule privileged");
  expect(claim("docker", "/shop/x", { ports: ["29000"] })).toBe("accepted");
  expect(claim("kubernetes", "/bank/dev", { ports: ["29000-30999"] })).toContain("a port in 29000-30999");
  for (const path of ["/bank/dev", "/lab/dev"]) expect(claim("kubernetes", path, range)).toBe("accepted");
  expect(claim("docker", "/shop/y", { ports: ["30080"] })).toContain("port 30080 is already in use");
});

test("a wildcard covers its subdomains, unless it is outside namespaces", () => {
  const { claim } = setUp();
  const host = (path: string, name: string) => claim("apps", path, { hostNames: [name] });
  expect(host("/fallback", "*.example.com")).toBe("accepted");
  expect(host("/bank/a", "*.bank.example.com")).toBe("accepted");
  for (const name of ["a.b.bank.example.com", "*.example.com", "*.eu.bank.example.com"])
    expect(host("/shop/a", name), name).toContain("already in use");
  expect(host("/shop/a", "*")).toContain("cannot claim all");
  expect(host("/shop/a", "nobank.example.com")).toBe("accepted");
});

test("the limit counts distinct ports, and a namespace above it can still change its entries", () => {
  const { cluster, claim } = setUp();
  expect(claim("apps", "/shop/a", { ports: ["1", "2"] })).toBe("accepted");
  expect(claim("apps", "/shop/b", { ports: ["2"] })).toBe("accepted");
  expect(claim("docker", "/shop/c", { ports: ["3"] })).toContain("limit published-ports (2)");
  cluster.do({ ...change("docker", "/shop/c", { ports: ["3"] }), forceClaims: true });
  expect(usageOf(cluster.state, "shop").publishedPorts).toBe(3);
  expect(claim("docker", "/shop/c", { ports: ["3"], hostNames: ["shop"] })).toBe("accepted");
});

test("forced claims are reported to both sides", () => {
  const { cluster, claim } = setUp();
  claim("docker", "/bank/a", { ports: ["80"], hostNames: ["bank"] });
  cluster.do({ ...change("apps", "/shop/a", { ports: ["80"], hostNames: ["*"] }), forceClaims: true });
  expect(claimConflicts(cluster.state).map(({ path, message }) => `${path}: ${message}`)).toEqual([
    "/bank/a: port 80 is already in use outside namespace 'bank'",
    "/bank/a: host name bank also matches another namespace's rule without Host",
    "/shop/a: port 80 is already in use outside namespace 'shop'",
    "/shop/a: a rule without Host matches host names outside namespace 'shop'",
  ]);
  expect(claim("apps", "/lab/a", { hostNames: ["lab"] })).toBe("accepted");
});

test("tasks and claims exclude each other, except in the range of dynamic ports", () => {
  const { cluster, claim } = setUp();
  const agentId = cluster.agent(resources("cpus:10;mem:1000;ports:[80-80,443-443,31000-32000]"));
  const frameworkId = cluster.subscribe({ roles: [asId("shop")] });
  const launch = (port: number) => {
    cluster.do({ kind: "revive", frameworkId, roles: [] });
    const task = taskSpec(`t${port}`, agentId, { resources: resources(`cpus:1;ports:[${port}-${port}]`) });
    return statusFields(cluster.accept([cluster.offer()], [task]))[0]?.message ?? "launched";
  };
  claim("docker", "/bank/a", { ports: ["80", "31000"] });
  expect(launch(80)).toBe("Host port 80 is already in use outside namespace 'shop'");
  expect([launch(443), launch(31_000), launch(31_001)]).toEqual(Array(3).fill("launched"));
  expect(claim("docker", "/bank/b", { ports: ["443"] })).toContain("in use outside namespace 'bank'");
  expect(claim("docker", "/bank/b", { ports: ["31001"] })).toBe("accepted");
});

test("a member's claims must be in a namespace", () => {
  const { state } = setUp().cluster;
  const check = (path: string) => checkMemberClaims(state, change("own", path, { ports: ["80"] }).put);
  expect(check("/shop/a")).toBeNull();
  for (const path of ["/shop", "/other/a"]) expect(check(path)).toContain("needs a first path");
});
