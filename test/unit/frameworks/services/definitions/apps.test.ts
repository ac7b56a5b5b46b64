// Normalization of submitted apps, and partial updates.
import { describe, expect, test } from "vitest";
import { createApp, defaultSettings } from "../../../../../src/frameworks/services/definitions/index.ts";
import { toFieldWarnings } from "../../../../../src/frameworks/shared/definitions/field-warnings.ts";
import { noHistory, Requests, sleep } from "./samples.ts";

describe("deprecated fields are equivalent to their replacements", () => {
  const bridge = { mode: "container/bridge" };
  const mapping = { containerPort: 0, labels: {}, protocol: "tcp", servicePort: 0 };
  const image = { type: "DOCKER", docker: { image: "i" } };
  const bridged = { type: "DOCKER", docker: { image: "i", network: "BRIDGE" } };

  test.each([
    [{ uris: ["http://h/a.tgz?x=1"] }, { fetch: [{ uri: "http://h/a.tgz?x=1", extract: true }] }],
    [{ uris: ["http://h/a.txt"] }, { fetch: [{ uri: "http://h/a.txt", extract: false }] }],
    [{ ports: [80, 0] }, { portDefinitions: [{ port: 80 }, { port: 0 }] }],
    [
      { container: bridged },
      { networks: [bridge], container: { portMappings: [{ name: "default", hostPort: 0 }] } },
    ],
    [
      { container: bridged, ports: [1, 2] },
      { container: { portMappings: [{ ...mapping, name: "default" }, mapping] } },
    ],
    [{ ipAddress: { networkName: "mesos-bridge" } }, { networks: [bridge], container: { type: "MESOS" } }],
    [{ ipAddress: { networkName: "n" } }, { networks: [{ name: "n", mode: "container" }] }],
    [{ container: { ...image, docker: { image: "i", network: "HOST" } } }, { networks: [{ mode: "host" }] }],
    [{ constraints: [["hostname", "unique"]] }, { constraints: [["hostname", "UNIQUE"]] }],
  ])("%j", (fields, expected) => {
    const requests = new Requests();
    expect(requests.post({ id: "a", ...sleep, ...fields })).toBeUndefined();
    expect(requests.app("/a")).toMatchObject(expected);
  });

  test.each([
    [{ uris: ["a"], fetch: [{ uri: "b" }] }, "may not be set in conjunction with fetch"],
    [{ ipAddress: {}, networks: [{ mode: "host" }] }, "must not specify both networks and ipAddress"],
    [{ ports: [1], portDefinitions: [{ port: 2 }] }, "cannot specify both ports and port definitions"],
    [
      { container: { ...image, docker: { image: "i", network: "NONE" } } },
      "unsupported docker network type NONE",
    ],
  ])("rejects conflicting fields: %j", (fields, message) => {
    expect(JSON.stringify(new Requests().post({ id: "a", ...sleep, ...fields }))).toContain(message);
  });
});

describe("an update", () => {
  const env = { A: "1", B: "2" };

  test("retains omitted fields, and replaces maps and lists entirely", () => {
    const requests = new Requests();
    requests.post({ id: "a", ...sleep, env, cpus: 2, constraints: [["hostname", "UNIQUE"]] });
    requests.put("/a", { env: { C: "3" }, constraints: [], resourceLimits: { cpus: 4 } });
    requests.put("a", { mem: 64 });
    const app = requests.app("/a");
    expect(app).toMatchObject({ ...sleep, env: { C: "3" }, cpus: 2, mem: 64, resourceLimits: { cpus: 4 } });
    expect(app).not.toHaveProperty("constraints");
  });

  test("of the instance count changes nothing else", () => {
    const requests = new Requests();
    requests.post({ id: "a", ...sleep, healthChecks: [{}], ports: [0] });
    const before = requests.app("/a");
    requests.put("/a", { instances: 5 });
    const { version, versionInfo } = requests.app("/a") ?? {};
    expect(requests.app("/a")).toEqual({ ...before, instances: 5, version, versionInfo });
  });

  test("that is not partial resets omitted fields to their defaults", () => {
    const requests = new Requests();
    requests.post({ id: "a", ...sleep, env, cpus: 2 });
    requests.put("/a", { cmd: "sleep 5" }, { partial: false });
    expect(requests.app("/a")).toMatchObject({ cmd: "sleep 5", cpus: 1 });
    expect(requests.app("/a")).not.toHaveProperty("env");
  });

  test("moves an app to a container network, with one mapping per previous port", () => {
    const requests = new Requests();
    requests.post({ id: "a", ...sleep, ports: [0, 0] });
    requests.put("/a", { networks: [{ mode: "container/bridge" }] });
    expect(requests.app("/a")?.container?.portMappings).toHaveLength(2);
    expect(requests.app("/a")).not.toHaveProperty("portDefinitions");
  });

  test("rolls back to an earlier version, which cannot be combined with other fields", () => {
    const requests = new Requests();
    requests.post({ id: "a", ...sleep });
    const first = requests.desired.specs.get("/a");
    const version = first?.definition.version ?? "";
    const history = {
      ...noHistory,
      spec: (id: string, requested: string) => (id === "/a" && requested === version ? first : undefined),
    };
    requests.put("/a", { cmd: "sleep 5" });
    expect(requests.put("/a", { version, cpus: 1 }, {}, history)?.message).toBe("Object is not valid");
    expect(requests.put("/a", { version: "2000-01-01T00:00:00Z" }, {}, history)).toEqual({
      message: "App '/a' does not exist",
    });
    requests.put("/a", { version }, {}, history);
    expect(requests.app("/a")).toMatchObject(sleep);
  });

  test("creates a missing app only with PUT", () => {
    const requests = new Requests();
    expect(requests.put("/a", sleep, { create: false })).toEqual({ message: "App '/a' does not exist" });
    expect(requests.put("/a", { instances: 2 }, { create: false })?.message).toBe("Object is not valid");
    expect(requests.put("/a", sleep)).toBeUndefined();
    expect(requests.app("/a")).toMatchObject(sleep);
  });
});

test("reports ignored fields with spelling suggestions", () => {
  const body = {
    ...sleep,
    id: "a",
    instnaces: 3,
    tasksRunning: 0,
    container: { type: "MESOS", volume: [] },
    zzz: 1,
  };
  const edit = createApp(body, defaultSettings);
  expect(edit.ok && toFieldWarnings(edit.value.ignoredFields)).toEqual([
    { path: "/instnaces", nearest: "instances" },
    { path: "/zzz" },
    { path: "/container/volume", nearest: "volumes" },
  ]);
});

test("an app with a persistent volume defaults to strategies that preserve the volume", () => {
  const requests = new Requests({ mesosRole: "services" });
  const volumes = [{ containerPath: "data", mode: "RW", persistent: { size: 10 } }];
  requests.post({ id: "a", ...sleep, container: { type: "MESOS", volumes } });
  expect(requests.app("/a")).toMatchObject({
    upgradeStrategy: { maximumOverCapacity: 0, minimumHealthCapacity: 0.5 },
    unreachableStrategy: "disabled",
    residency: { taskLostBehavior: "WAIT_FOREVER" },
    role: "services",
  });
});

test.each(["__proto__", "constructor"])("accepts a label named %s", (name) => {
  const requests = new Requests();
  requests.post(JSON.parse(`{"id":"a","cmd":"sleep 9","labels":{"${name}":"x"}}`));
  expect(Object.entries(requests.app("/a")?.labels ?? {})).toEqual([[name, "x"]]);
});

describe("on the cluster network", () => {
  const container = { docker: { image: "nginx" }, portMappings: [{ containerPort: 80 }] };
  const app = { id: "web", container, networks: [{ name: "cluster" }] };

  test("an app needs no type and no mode, and may join further networks", () => {
    const requests = new Requests();
    expect(requests.post({ ...app, networks: [{ name: "cluster" }, { name: "backend" }] })).toBeUndefined();
    expect(requests.app("/web")?.networks).toEqual([
      { name: "cluster", mode: "container" },
      { name: "backend", mode: "container" },
    ]);
  });

  test.each([
    [[{}], []],
    [[{}, { protocol: "TCP" }], ["/healthChecks"]],
  ])("the health checks %j of an unpublished port cause the warnings %j", (healthChecks, paths) => {
    const edit = createApp({ ...app, healthChecks }, defaultSettings);
    expect(edit.ok && toFieldWarnings(edit.value.ignoredFields).map(({ path }) => path)).toEqual(paths);
  });
});
