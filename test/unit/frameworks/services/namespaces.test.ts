// Services and jobs in a namespace: their role, network and workload policy, also if they are older than the namespace.
import { expect, test } from "vitest";
import { DEFAULT_WORKLOAD_POLICY } from "../../../../src/access/workload-policy.ts";
import { admitJob } from "../../../../src/frameworks/jobs/api/namespaces.ts";
import { checkNamespaceRules } from "../../../../src/frameworks/services/api/guards/namespaces.ts";
import { settingsOf } from "../../../../src/frameworks/services/core/settings/settings.ts";
import {
  changeApp,
  createPod,
  defaultSettings,
} from "../../../../src/frameworks/services/definitions/index.ts";
import type { DesiredState } from "../../../../src/frameworks/services/model.ts";
import { isRedacted, redacted } from "../../../../src/frameworks/shared/auth/redaction.ts";
import { admitAll } from "../../../../src/host/definitions/job-plan.ts";
import { previewChanges } from "../../../../src/host/definitions/preview.ts";
import { asId, type RoleName } from "../../../../src/kernel/ids.ts";
import { JobsWorld, job } from "../jobs/world.ts";
import { definitionOf, deployed, failOver, sendStatus, taskIdsOf } from "./core/scenario.ts";

const VERSION = "2026-01-01T00:00:00.000Z";
const EMPTY: DesiredState = {
  specs: new Map(),
  groups: new Map([["/", { id: "/", dependencies: [], version: VERSION }]]),
};
const SHOP = { policies: new Map([["shop", DEFAULT_WORKLOAD_POLICY]]), hasClusterNetwork: true };
const CLUSTER = [{ mode: "container", name: "cluster" }];
const image = (fields: object = {}) => ({
  container: { type: "DOCKER", docker: { image: "nginx", ...fields } },
});
const noHistory = { spec: () => undefined, desiredState: () => undefined };

function submit(id: string, body: object, { desired = EMPTY, namespaces = SHOP, partial = false } = {}) {
  const settings = { ...defaultSettings, namespaces };
  const edit =
    "containers" in body
      ? createPod({ id, ...body }, settings)
      : changeApp(id, body, { partial, create: true, force: false }, noHistory, settings);
  return checkNamespaceRules(desired, edit.ok ? edit.value.change(desired, VERSION) : edit, namespaces);
}

function accepted(...args: Parameters<typeof submit>): DesiredState {
  const result = submit(...args);
  if (!result.ok) throw new Error(JSON.stringify(result.error.body));
  return result.value;
}

const stored = (...args: Parameters<typeof submit>) => accepted(...args).specs.get(args[0])?.definition;
const errorOf = (result: { readonly ok: boolean }) => (result.ok ? "accepted" : JSON.stringify(result));
const beforeNamespace = (id: string, body: object) =>
  accepted(id, body, { namespaces: defaultSettings.namespaces as typeof SHOP });

test("a container gets the namespace's role and network, with its ports published", () => {
  expect(
    stored("/shop/web", { ...image(), portDefinitions: [{ port: 10_080, name: "http" }] }),
  ).toMatchObject({
    role: "shop",
    networks: CLUSTER,
    container: { portMappings: [{ name: "http", containerPort: 0, hostPort: 0, servicePort: 10_080 }] },
  });
  const mapped = { container: { ...image().container, portMappings: [{ containerPort: 80 }] } };
  expect(stored("/shop/web", mapped, { namespaces: { ...SHOP, hasClusterNetwork: false } })).toMatchObject({
    networks: [{ mode: "container/bridge" }],
    container: { portMappings: [{ containerPort: 80, hostPort: 0 }] },
  });
  const container = { name: "c", resources: { cpus: 1, mem: 32 }, image: { kind: "DOCKER", id: "nginx" } };
  const pod = { containers: [{ ...container, endpoints: [{ name: "http", containerPort: 80 }] }] };
  expect(stored("/shop/pod", pod)).toMatchObject({
    role: "shop",
    networks: CLUSTER,
    containers: [{ endpoints: [{ containerPort: 80, hostPort: 0 }] }],
  });
  expect(stored("/shop/web", { ...image(), role: "shop/front" })?.role).toBe("shop/front");
  expect(stored("/shopping/web", image())).toMatchObject({ role: "*", networks: [{ mode: "host" }] });
});

const BRIDGE = { networks: [{ mode: "container/bridge" }] };

test.each([
  [image({ privileged: true }), /"\/container\/docker\/privileged".*rule privileged/],
  [
    image({ parameters: [{ key: "volume", value: "/:/host" }] }),
    /"\/container\/docker\/parameters".*rule host-mounts/,
  ],
  [{ ...image(), fetch: [{ uri: "/etc/shadow" }] }, /"\/fetch".*rule host-mounts/],
  [{ ...image(), networks: [{ mode: "host" }] }, /"\/networks".*rule host-network/],
  [{ cmd: "sleep 1" }, /"\/container".*rule plain-processes/],
  [{ ...image(), role: "*" }, /"\/role"/],
  [{ ...image(), role: "shopping" }, /"\/role"/],
  [{ ...image(), ...BRIDGE, healthChecks: [{ protocol: "TCP", port: 22 }] }, /"\/healthChecks"/],
  [
    { ...image(), labels: { "traefik.http.routers.web.service": "api@internal" } },
    /"\/labels".*traefik.http.routers.web.service is not allowed in namespace 'shop'/,
  ],
  [{ ...image(), env: { TOKEN: "(redacted)" } }, /read by a viewer/],
])("a definition that breaks a rule is rejected with its field: %j", (body, error) => {
  expect(errorOf(submit("/shop/web", body))).toMatch(error);
});

test.each([
  ["bridge", { mode: "container/bridge" }],
  ["calico", { mode: "container", name: "calico" }],
] as const)("apps, pods and jobs need the rule host-network for the network %s", (name, network) => {
  const networks = [network];
  const container = { name: "c", resources: { cpus: 1, mem: 32 }, image: { kind: "DOCKER", id: "nginx" } };
  const results = (namespaces: typeof SHOP) =>
    [
      submit("/shop/web", { ...image(), networks }, { namespaces }),
      submit("/shop/pod", { containers: [container], networks }, { namespaces }),
      admitJob(job("shop.report", { run: { docker: { image: "busybox" }, networks } }), namespaces),
    ].map(errorOf);
  const withCni = { ...SHOP, localNetworks: ["calico"] };
  for (const error of results(withCni))
    expect(error).toMatch(new RegExp(`/networks".*the network '${name}'.*rule host-network`));
  const policies = new Map([["shop", { ...DEFAULT_WORKLOAD_POLICY, hostNetwork: true }]]);
  for (const allowed of [
    { ...withCni, policies },
    { ...withCni, hasClusterNetwork: false },
  ])
    expect(results(allowed)).toEqual(["accepted", "accepted", "accepted"]);
});

test("a pod, a group, and several services or jobs get one command for all their rules", () => {
  const resources = { cpus: 1, mem: 32 };
  const containers = [
    { name: "a", resources, image: { kind: "DOCKER", id: "nginx" }, user: "root" },
    { name: "b", resources, exec: { command: { shell: "true" } }, user: "root" },
  ];
  const policies = new Map([["shop", { ...DEFAULT_WORKLOAD_POLICY, root: "none" } as const]]);
  expect(errorOf(submit("/shop/pod", { containers }, { namespaces: { ...SHOP, policies } }))).toContain(
    'update shop --allow plain-processes --allow root=all"',
  );

  const common = /To allow all 2 definitions, .* update shop --allow privileged --allow host-network$/;
  const networks = [{ mode: "host" }] as const;
  const apps = [
    { id: "/shop/a", ...image({ privileged: true }) },
    { id: "/shop/b", ...image(), networks },
  ];
  const current = { desired: EMPTY, settings: { ...defaultSettings, namespaces: SHOP } };
  const files = apps.map((body) => ({ kind: "app", body, place: "f" }) as const);
  expect(() => previewChanges(files, current)).toThrow(common);
  const group = { kind: "group", body: { id: "/shop", apps }, place: "f" } as const;
  expect(() => previewChanges([group], current)).toThrow(common);
  const jobs = [
    job("shop.a", { run: { docker: { image: "busybox", privileged: true } } }),
    job("shop.b", { run: { docker: { image: "busybox" }, networks } }),
  ].map((definition) => ({ definition, body: {}, chronos: undefined }));
  expect(() => admitAll(jobs, SHOP)).toThrow(common);
});

test("a service that violates the policy can be scaled down, but not up", () => {
  const desired = beforeNamespace("/shop/web", { cmd: "sleep 1", instances: 2, role: "shop" });
  expect(errorOf(submit("/shop/web", { instances: 1 }, { desired, partial: true }))).toBe("accepted");
  expect(errorOf(submit("/shop/web", { instances: 3 }, { desired, partial: true }))).toContain(
    "plain-processes",
  );
});

test("a service port outside the namespace cannot be taken, and its owner is not named", () => {
  const ports = { ...image(), portDefinitions: [{ port: 443 }] };
  const error = errorOf(submit("/shop/web", ports, { desired: accepted("/bank/api", ports) }));
  expect(error).toContain("service port 443");
  expect(error).not.toContain("bank");
});

test("redaction hides variables, config files and env parameters", () => {
  const definition = {
    ...image({ parameters: [{ key: "env", value: "A=sesame" }] }),
    containers: [{ environment: { B: "sesame" }, configs: [{ containerPath: "/c", content: "sesame" }] }],
    env: { C: "sesame", D: { secret: "d" } },
  };
  expect(JSON.stringify(redacted(definition))).not.toContain("sesame");
  expect([definition, redacted(definition)].map(isRedacted)).toEqual([false, true]);
});

test("an older service keeps its tasks, and launches in the namespace's role, also after a failover", async () => {
  const world = await deployed(
    Object.fromEntries(beforeNamespace("/shop/web", { cmd: "sleep 1", cpus: 0.1 }).specs),
  );
  const [task = ""] = taskIdsOf(world, "/shop/web");
  await world.runUntilSettled(world.services.handle({ kind: "namespaces", namespaces: SHOP }));
  failOver(world);
  await world.clock.advance(5_000);
  expect(taskIdsOf(world, "/shop/web")).toEqual([task]);
  expect(definitionOf(world, "/shop/web").role).toBe("shop");
  // Only the role * gets offers.
  const role = asId<RoleName>("shop");
  const quota = { guarantees: [], limits: [["cpus", 0]] } as const;
  world.cluster.submit({ kind: "update-quotas", quotas: [{ role, quota }], force: true });
  await sendStatus(world, task, "TASK_FAILED");
  await world.clock.advance(10_000);
  expect(taskIdsOf(world, "/shop/web")).toEqual([task]);
  world.cluster.submit({ kind: "remove-quota", role });
  await world.clock.advance(130_000);
  expect(taskIdsOf(world, "/shop/web").filter((id) => id !== task)).toHaveLength(1);
});

test("a launch that the master refuses is delayed, even without a backoff", async () => {
  const world = await deployed(
    Object.fromEntries(beforeNamespace("/web", { cmd: "sleep 1", backoffSeconds: 0 }).specs),
  );
  const [task = ""] = taskIdsOf(world);
  await sendStatus(world, task, "TASK_ERROR", { reason: "REASON_TASK_UNAUTHORIZED" });
  expect(world.services.state().delays.get("/web")?.until).toBeGreaterThan(world.clock.wallMs() + 4_000);
});

test("a job gets the namespace's role and network, and no other job may use that role", () => {
  const docker = { image: "busybox" };
  expect(admitJob(job("shop.report", { run: { docker } }), SHOP)).toMatchObject({
    value: { run: { role: "shop", networks: CLUSTER } },
  });
  const privileged = job("shop.report", { run: { docker: { ...docker, privileged: true } } });
  expect(errorOf(admitJob(privileged, SHOP))).toMatch(/"\/run\/docker\/privileged".*rule privileged/);
  expect(errorOf(admitJob(job("shop.report", { run: { docker, role: "eng" } }), SHOP))).toContain(
    "/run/role",
  );
  expect(errorOf(admitJob(job("report", { run: { role: "shop/batch" } }), SHOP))).toContain("/run/role");
});

test("older jobs move into and out of a new namespace's role", async () => {
  const world = new JobsWorld();
  void world.jobs?.define(job("shop.report"), "create");
  void world.jobs?.define(job("other", { run: { role: "shop" } }), "create");
  void world.jobs?.start("shop.report");
  void world.jobs?.handle({ kind: "namespaces", namespaces: SHOP });
  void world.jobs?.start("other");
  await world.advance(30);
  const used = [...world.tasks.values()].map(({ request, role }) => `${request.jobId} ${role}`);
  expect(used.sort()).toEqual(["other *", "shop.report shop"]);
});

test("a new namespace publishes only the ports that a definition asks for", () => {
  const policy = { ...DEFAULT_WORKLOAD_POLICY, max: { publishedPorts: 1 } };
  const namespaces = { ...SHOP, policies: new Map([["shop", policy]]) };
  const hostPorts = (body: object, options = { namespaces }) => {
    const spec = accepted("/shop/db", body, options).specs.get("/shop/db");
    return spec && settingsOf(spec).ports.map(({ hostPort }) => hostPort);
  };
  const mapped = image({ portMappings: [{ containerPort: 5432 }, { containerPort: 80, hostPort: 0 }] });
  expect(hostPorts(mapped)).toEqual([undefined, 0]);
  expect(hostPorts(mapped, { namespaces: SHOP as typeof namespaces })).toEqual([0, 0]);
  expect(hostPorts(image())).toEqual([]);
  expect(hostPorts({ ...image(), cmd: "serve $PORT0" })).toEqual([0]);
  expect(hostPorts({ ...image(), portDefinitions: [{ port: 0 }] })).toEqual([0]);
  const endpoints = [{ name: "sql", containerPort: 5432 }];
  const container = {
    name: "db",
    resources: { cpus: 1, mem: 32 },
    image: { kind: "DOCKER", id: "db" },
    endpoints,
  };
  expect(hostPorts({ containers: [container] })).toEqual([undefined]);
});

test("a Traefik rule without Host is refused, unless it is older than the namespace and unchanged", () => {
  const app = (rule: string, cmd = "serve") => ({
    ...image(),
    cmd,
    labels: { "traefik.http.routers.a.rule": rule },
  });
  const desired = accepted("/shop/web", app("Path(`/a`)"), { namespaces: { ...SHOP, policies: new Map() } });
  expect(errorOf(submit("/shop/web", app("Path(`/a`)", "serve -v"), { desired }))).toBe("accepted");
  expect(errorOf(submit("/shop/web", app("Path(`/b`)"), { desired }))).toContain(
    "could match other namespaces",
  );
});
