// Config files and named volumes in definitions: validation, defaults, scoping and authorization.
import { expect, test } from "vitest";
import { namedVolume, volumeRequests } from "../../../../../src/contract/named-volumes.ts";
import { requirementsOfJob } from "../../../../../src/frameworks/jobs/api/authorization.ts";
import { parseJob } from "../../../../../src/frameworks/jobs/definitions/parse.ts";
import { volumeRequestsOfJob } from "../../../../../src/frameworks/jobs/definitions/volumes.ts";
import { requirementsOfSpec } from "../../../../../src/frameworks/services/api/auth/launch-requirements.ts";
import { isPinned } from "../../../../../src/frameworks/services/core/run-spec.ts";
import { EVERY_AGENT_LABEL } from "../../../../../src/frameworks/services/public.ts";
import { redacted, visibleDefinition } from "../../../../../src/frameworks/shared/auth/redaction.ts";
import { type Grant, Rights } from "../../../../../src/frameworks/shared/auth/rights.ts";
import {
  CONFIG_BYTES_MAX,
  CONFIG_FILES_MAX,
} from "../../../../../src/frameworks/shared/definitions/limits.ts";
import { job } from "../../jobs/world.ts";
import { app, pod, taskOf } from "../placement/samples.ts";
import { Requests } from "./samples.ts";

const docker = { image: "nginx" };
const file = { containerPath: "/etc/a", content: "x" };
const data = { name: "data", containerPath: "/data", mode: "RW" } as const;

test.each([
  [
    { configs: [{ ...file, content: "é".repeat(CONFIG_BYTES_MAX / 2 + 1) }] },
    "512002 bytes, more than 512000",
  ],
  [{ configs: [{ ...file, mode: 420 }] }, "must be an octal string"],
  [{ configs: [{ ...file, mode: "4755" }] }, "must be an octal string"],
  [{ configs: [{ ...file, containerPath: "/etc/" }] }, "must be the path of a file"],
  [{ configs: [{ ...file, containerPath: "../a" }] }, "must be the path of a file"],
  [{ configs: [file, { ...file, containerPath: "/etc//a" }] }, "is mounted at /etc/a"],
  [{ configs: [{ ...file, content: "a b?", encoding: "base64" }] }, "not valid base64"],
  [{ configs: [{ file: "a", containerPath: "/a" }] }, "read only by the CLI"],
  [{ container: undefined, cmd: "sleep 1", configs: [file] }, "must be relative to the sandbox"],
  [{ container: { docker, volumes: [{ ...data, name: "bank/data" }] } }, "belongs to the top-level group"],
  [
    { container: { docker: { ...docker, parameters: [{ key: "volume", value: "bank/data:/d" }] } } },
    "belongs to the top-level group",
  ],
  [{ container: { docker, volumes: [{ ...data, name: "my data" }] } }, "Invalid volume name"],
  [{ container: { type: "MESOS", volumes: [data] }, cmd: "sleep 1" }, "relative to the sandbox"],
  [{ container: { docker, volumes: [data] }, labels: { TEPUI_EVERY_AGENT: "true" } }, "lives on one agent"],
])("rejects invalid app %#", (fields, error) => {
  expect(JSON.stringify(new Requests().post({ id: "/shop/a", container: { docker }, ...fields }))).toContain(
    error,
  );
});

test("pods and jobs have the same rules", () => {
  const containers = [{ name: "a", resources: {}, exec: { command: { shell: "true" } } }];
  const rejections = [
    new Requests().postPod({ id: "/p", containers, configs: [file] }),
    new Requests().postPod({ id: "/p", containers: [{ ...containers[0], volumes: [data] }] }),
    parseJob({ id: "j", run: { cmd: "true", configs: [file] } }),
    parseJob({ id: "j", run: { cmd: "true", volumes: [data] } }),
  ];
  for (const each of rejections) expect(JSON.stringify(each)).toContain("relative to the sandbox");
});

test("every way to name a volume is scoped and authorized", () => {
  const external = (name: string, driver: string) => ({
    containerPath: `/${name}`,
    mode: "RW",
    external: { name, provider: "dvdi", options: { "dvdi/driver": driver } },
  });
  const parameters = [
    { key: "volume", value: "b:/b:ro" },
    { key: "mount", value: "source=c,target=/c" },
    { key: "volume-driver", value: "local" },
  ];
  const volumes = [data, external("a", "local"), { containerPath: "/e", hostPath: "bank/e", mode: "RW" }];
  const requests = new Requests();
  expect(
    requests.post({ id: "/shop/eu/db", container: { docker: { ...docker, parameters }, volumes } }),
  ).toBeUndefined();
  const spec = app(requests.app("/shop/eu/db"));
  const names = ["shop/data", "shop/a", "shop/b", "shop/c"];
  expect(requirementsOfSpec(spec).volumes).toEqual(names);
  expect(volumeRequests(taskOf(spec).container)).toMatchObject({ value: names.map((name) => ({ name })) });
  const other = new Requests({ features: new Set(["external_volumes"]) });
  other.post({ id: "/db", container: { docker, volumes: [external("a", "rexray")] } });
  expect(volumeRequests(taskOf(app(other.app("/db"))).container)).toEqual({ ok: true, value: [] });
  expect(requirementsOfJob("shop.dump", job("", { run: { volumes: [data] } }).run).volumes).toEqual([
    "shop/data",
  ]);
});

test("shared storage pins no service or job, and a viewer does not see its options", () => {
  const driverOptions = { type: "cifs", device: "//nas/media", o: "password=hunter2" };
  const volumes = [{ ...data, subpath: "a", driverOptions }];
  const requests = new Requests();
  const labels = { [EVERY_AGENT_LABEL]: "true" };
  expect(requests.post({ id: "/shop/web", labels, container: { docker, volumes } })).toBeUndefined();
  const spec = app(requests.app("/shop/web"));
  expect([
    isPinned(spec),
    volumeRequestsOfJob("shop.dump", job("", { run: { docker, volumes } }).run),
  ]).toEqual([false, []]);
  expect(taskOf(spec).container?.volumes).toEqual([
    namedVolume({ name: "shop/data", containerPath: "/data", subpath: "a", driverOptions }),
  ]);
  expect(JSON.stringify(redacted(spec))).not.toContain("hunter2");
  const [view, change] = [
    { rules: [], denial: null },
    { rules: [{ isAllowed: true, paths: ["/bank/%"] }], denial: "no" },
  ];
  const ofCluster = new Rights({ principal: "vic", view, change, runAs: async () => undefined });
  expect(JSON.stringify(visibleDefinition(spec, "/shop/web", ofCluster))).toContain("password=(redacted)");
  expect(visibleDefinition(spec, "/bank/web", ofCluster)).toBe(spec);
  const refusal = (volume: object) =>
    JSON.stringify(requests.post({ id: "/b", container: { docker, volumes: [volume] } }));
  const copied = { ...driverOptions, o: "password=(redacted),ro" };
  expect(refusal({ ...data, driverOptions: copied })).toContain("a response that hides it");
  expect(refusal({ ...data, subpath: "../a" })).toContain("Invalid subpath");
  expect(refusal({ ...data, driverOptions: { type: "nfs", device: "nas" } })).toContain("SERVER:/PATH");
});

test("a pod's containers get their volumes, their own config files and the pod's", () => {
  const container = { name: "a", resources: { cpus: 1, mem: 32 }, configs: [file], volumes: [data] };
  const spec = pod({ id: "/shop/p", configs: [{ ...file, containerPath: "/b" }], containers: [container] });
  const volumes = taskOf(spec).container?.volumes ?? [];
  expect(volumes.map(({ container_path, source }) => [container_path, source?.docker_volume?.name])).toEqual([
    ["/data", "shop/data"],
    ["/etc/a", "config"],
    ["/b", "config"],
  ]);
});

test("a partial update that adds a writable volume also drops the surge", () => {
  const requests = new Requests();
  requests.post({ id: "/db", container: { docker } });
  requests.put("/db", { container: { docker, volumes: [data] } });
  expect(requests.app("/db")).toMatchObject({
    upgradeStrategy: { maximumOverCapacity: 0 },
    unreachableStrategy: "disabled",
  });
});

test("a volume needs permission for its group, and one outside any group for all paths", () => {
  const allowed = (change: Grant) => {
    const rights = new Rights({ principal: "kim", view: change, change, runAs: async () => undefined });
    return ["shop/a", "bank/a", "a"].filter(
      (name) => rights.checkLaunch({ users: [], secrets: [], volumes: [name] }) === undefined,
    );
  };
  expect(allowed({ rules: [{ isAllowed: true, paths: ["/shop/%", "/db"] }], denial: "no" })).toEqual([
    "shop/a",
  ]);
  expect(allowed({ rules: [{ isAllowed: false, paths: ["/bank/%"] }], denial: null })).toEqual(["shop/a"]);
  expect(allowed({ rules: [], denial: null })).toEqual(["shop/a", "bank/a", "a"]);
});

test("an app has at most CONFIG_FILES_MAX config files", () => {
  const post = (length: number) => {
    const configs = Array.from({ length }, (_, i) => ({ ...file, containerPath: `/etc/${i}` }));
    return new Requests().post({ id: "/shop/a", container: { docker }, configs });
  };
  expect(post(CONFIG_FILES_MAX)).toBeUndefined();
  expect(JSON.stringify(post(CONFIG_FILES_MAX + 1))).toContain("CONFIG_FILES_MAX");
});
