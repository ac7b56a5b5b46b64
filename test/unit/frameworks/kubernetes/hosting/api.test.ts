// Validation and authorization of the requests that create and upgrade a Kubernetes cluster.

import { expect, it } from "vitest";
import { DEFAULT_WORKLOAD_POLICY } from "../../../../../src/access/workload-policy.ts";
import { DEFAULT_IMAGES } from "../../../../../src/contract/images/defaults.ts";
import { checkAdministration, mayView } from "../../../../../src/frameworks/kubernetes/api/authorization.ts";
import { findConflict } from "../../../../../src/frameworks/kubernetes/api/conflicts.ts";
import {
  KUBERNETES_CLUSTERS_MAX,
  KUBERNETES_MIN_NODES_MAX,
  KUBERNETES_NAME_CHARACTERS_MAX,
} from "../../../../../src/frameworks/kubernetes/api/limits.ts";
import {
  parseCreateRequest,
  parseUpgradeRequest,
} from "../../../../../src/frameworks/kubernetes/api/validate.ts";
import type { ClusterSpec } from "../../../../../src/frameworks/kubernetes/model.ts";
import { Rights } from "../../../../../src/frameworks/shared/auth/rights.ts";

const NETWORKS = { range: "10.240.0.0/12", virtualRange: "198.18.0.0/15" };
const parse = (fields: object, others: readonly ClusterSpec[] = []) =>
  parseCreateRequest({ name: "dev", ...fields }, others, 0);

it("accepts case, spaces and numbers as text", () => {
  expect(parse({ name: " Dev\r\n", namespace: "Shop", replicas: "3" })).toEqual(
    parse({ namespace: "shop", replicas: 3 }),
  );
});

it.each<[object, string]>([
  [{ name: "dev.data" }, "name must be"],
  [{ replica: 3 }, "unknown field 'replica'"],
  [{ replicas: 2 }, "replicas must be 1 or 3"],
  [{ programs: { directory: "bin" } }, "an absolute path"],
  [{ programs: { downloads: { kubectl: {} } } }, "unknown field 'kubectl'"],
  [{ programs: { downloads: { kubelet: { uri: "https://example.com/kubelet" } } } }, "The sha256 of kubelet"],
  [{ etcd: { servers: ["etcd:2379"] } }, "a URL"],
  [{ etcd: { servers: ["https://etcd:2379"], ca: "ca.crt" } }, "etcd.ca is not valid PEM"],
  [{ serviceRange: "10.96.0.1/16" }, "serviceRange must be"],
  [{ nodePortRange: "31000-30000" }, "nodePortRange must be"],
  [{ nodeIdleTimeoutMs: 0 }, "nodeIdleTimeoutMs must be"],
  [{ minNodes: -1 }, "minNodes must be"],
  [{ minNodes: KUBERNETES_MIN_NODES_MAX + 1 }, "KUBERNETES_MIN_NODES_MAX"],
  [{ addOns: { nginx: {} } }, "unknown field 'nginx'"],
  [{ addOns: { traefik: true } }, "addOns.traefik must be a JSON object"],
  [{ addOns: { traefik: { image: "" } } }, "The image of traefik"],
])("rejects %j", (fields, message) => {
  expect(() => parse(fields)).toThrow(message);
});

it("limits the name", () => {
  const name = "a".repeat(KUBERNETES_NAME_CHARACTERS_MAX);
  expect(parse({ name }).name).toBe(name);
  expect(() => parse({ name: `${name}a` })).toThrow("KUBERNETES_NAME_CHARACTERS_MAX");
});

it("gives each cluster a service range of its own, up to the limit", () => {
  const specs: ClusterSpec[] = [];
  while (specs.length < KUBERNETES_CLUSTERS_MAX) {
    const spec = parse({ name: `k${specs.length}` }, specs);
    expect(findConflict(spec, specs, NETWORKS)).toBeUndefined();
    specs.push(spec);
  }
  expect(findConflict(parse({}, specs), specs, NETWORKS)).toContain("KUBERNETES_CLUSTERS_MAX");
});

it("counts only a namespace's own clusters toward its limit", () => {
  const existing = [parse({ namespace: "shop" })];
  const second = (namespace: string) =>
    findConflict(parse({ name: "b", namespace }, existing), existing, NETWORKS, 1);
  expect(second("shop")).toContain("Namespace 'shop' has reached its limit kubernetes (1)");
  expect(second("bank")).toBeUndefined();
});

it("names a conflict", () => {
  expect(findConflict(parse({}), [parse({})], NETWORKS)).toContain("already exists");
  expect(findConflict(parse({ name: "b" }), [parse({})], NETWORKS)).toContain("another Kubernetes");
  expect(findConflict(parse({ serviceRange: "10.241.0.0/16" }), [], NETWORKS)).toContain("cluster network");
  expect(findConflict(parse({}), [], {})).toContain("which is off");
});

it("keeps what an upgrade omits, and refuses what it cannot change", () => {
  const spec = parse({ programs: { directory: "/opt/bin" } });
  expect(parseUpgradeRequest({ replicas: 3 }, spec)).toEqual({ ...spec, replicas: 3 });
  for (const body of [{}, { replicas: 3, pauseImage: "pause" }])
    expect(parseUpgradeRequest(body, spec)).toEqual({ ...spec, ...body, generation: 2 });
  expect(() => parseUpgradeRequest({ serviceRange: "10.1.0.0/16" }, spec)).toThrow("serviceRange");
});

it("changes the minimum of nodes and the add-ons without a new generation", () => {
  const traefik = { image: "mirror.example/traefik:v3" };
  const spec = parse({ minNodes: 2, addOns: { traefik } });
  expect(parseUpgradeRequest({ addOns: { traefik: {}, "metrics-server": {} } }, spec)).toEqual({
    ...spec,
    minNodes: 2,
    addOns: { traefik, "metrics-server": { image: DEFAULT_IMAGES["metrics-server"] } },
  });
  const most = { minNodes: KUBERNETES_MIN_NODES_MAX };
  expect(parseUpgradeRequest(most, spec)).toEqual({ ...spec, ...most });
  expect(parseUpgradeRequest({ minNodes: 0, addOns: { traefik: null } }, spec)).toStrictEqual(parse({}));
});

it("lets a member administer only in its own namespace, and only if the policy allows it", async () => {
  const grant = { rules: [{ paths: ["/shop", "/shop/%"], isAllowed: true }], denial: "it is a member" };
  const rights = new Rights({ principal: "kim", view: grant, change: grant, runAs: async () => undefined });
  const open = {
    ...DEFAULT_WORKLOAD_POLICY,
    root: "all",
    privileged: true,
    plainProcesses: true,
    hostNetwork: true,
    hostMounts: ["/"],
  } as const;
  const check = async (name: string, role: string, shop: typeof DEFAULT_WORKLOAD_POLICY = open) => {
    const policies = new Map([
      ["shop", shop],
      ["bank", open],
    ]);
    return (await checkAdministration({ name, role }, rights, { policies, hasClusterNetwork: true }))?.body
      .message;
  };
  expect(await check("dev", "shop")).toBeUndefined();
  expect(await check("dev", "bank")).toContain("Permission denied");
  expect(await check("shop", "*")).toContain("Permission denied");
  expect(await check("dev", "shop", { ...open, hostMounts: ["/data"] })).toMatch(
    /update shop --allow host-mounts=\/$/,
  );
  expect(["shop", "bank", "*"].map((role) => mayView({ name: "shop", role }, rights))).toEqual([
    true,
    false,
    false,
  ]);
});
