// The output of `tepui service apply --dry-run`, and the app that `tepui service run` builds from flags.
import { expect, test } from "vitest";
import { toAppDefinition } from "../../../../src/cli/commands/service/run.ts";
import type { ServicesClient } from "../../../../src/host/definitions/client.ts";
import {
  type CurrentDefinitions,
  previewChanges,
  previewLines,
} from "../../../../src/host/definitions/preview.ts";
import { planServices } from "../../../../src/host/definitions/service-plan.ts";
import { Requests } from "../../frameworks/services/definitions/samples.ts";

function currentDefinitions(): CurrentDefinitions {
  const requests = new Requests();
  const port = { port: 10_000, name: "default" };
  requests.post({ id: "/web", cmd: "sleep 9", env: { A: "1" }, portDefinitions: [port] });
  requests.post({ id: "/shop/old", cmd: "sleep 9" });
  return { desired: requests.desired, settings: requests.settings };
}

function item(body: Readonly<Record<string, unknown>>, kind: "app" | "group" = "app") {
  return { kind, body, place: "f.json" };
}

test("reports changed, new and deleted items", () => {
  const items = [
    item({ id: "web", cmd: "sleep 8", env: { A: "1", B: "2" } }),
    item(
      { id: "shop", apps: [{ id: "new", container: { type: "MESOS", docker: { image: "nginx" } } }] },
      "group",
    ),
  ];
  expect(previewLines(previewChanges(items, currentDefinitions(), { prune: true }))).toEqual([
    "+ /shop/new will be created: 1 instance of nginx",
    "- /shop/old will be deleted",
    "~ /web will be updated",
    "    cmd: sleep 9 → sleep 8",
    "    env.B: 2 (new)",
  ]);
});

test("reports the changed elements of a list whose length is the same", () => {
  const ports = (name: string) => ({ portDefinitions: [{ port: 10_000, name }] });
  const renamed = item({ id: "web", cmd: "sleep 9", env: { A: "1" }, ...ports("http") });
  expect(previewLines(previewChanges([renamed], currentDefinitions()))).toEqual([
    "~ /web will be updated",
    "    portDefinitions(0).name: default → http",
  ]);
});

test("refuses a group whose omitted service an older release would delete", async () => {
  const group = { version: "2026-01-01T00:00:00.000Z", dependencies: [], apps: [], pods: [], groups: [] };
  const apps = [currentDefinitions().desired.specs.get("/shop/old")?.definition];
  const tree = { ...group, id: "/", groups: [{ ...group, id: "/shop", apps }] };
  const plan = (info: object) => {
    const get = async (path: string) => (path === "/v2/info" ? { marathon_config: {}, ...info } : tree);
    return planServices({ get } as ServicesClient, [item({ id: "/shop", apps: [] }, "group")], {});
  };
  await expect(plan({})).rejects.toThrow("older release that would delete /shop/old");
  expect((await plan({ supportsStrict: true })).kept).toEqual(["/shop/old"]);
});

test("does not report an assigned port as a change", () => {
  const same = item({ id: "web", cmd: "sleep 9", env: { A: "1" } });
  expect(previewLines(previewChanges([same], currentDefinitions()))).toEqual(["no changes"]);
});

test("reports all validation errors at once", () => {
  const items = [item({ id: "A B", cmd: "sleep 9", cpus: "1" }), item({ id: "b" })];
  expect(() => previewChanges(items, currentDefinitions())).toThrow(
    /f\.json: \/id: contains invalid characters \(use lowercase letters.*\); \/cpus: must be a number\nf\.json: AppDefinition must either/,
  );
});

const flags = {
  master: [],
  cpus: 0.1,
  mem: 128,
  healthInterval: 30,
  healthRetries: 3,
  healthTimeout: 5,
  healthStartPeriod: 0,
  healthcheck: true,
};

test("converts flags to a containerized app with a host port mapping", () => {
  const publish = [{ container: 80, protocol: "tcp" as const }];
  expect(
    toAppDefinition("web", [], { ...flags, image: "nginx", instances: 3, publish, healthPath: "/" }, [
      { mode: "container/bridge" },
    ]),
  ).toMatchObject({
    id: "web",
    instances: 3,
    networks: [{ mode: "container/bridge" }],
    container: { docker: { image: "nginx" }, portMappings: [{ containerPort: 80, hostPort: 0 }] },
    healthChecks: [{ protocol: "MESOS_HTTP", path: "/", portIndex: 0 }],
  });
});

test("without an image, runs on the host with dynamically assigned ports", () => {
  const publish = [{ container: 80, host: 8000, protocol: "tcp" as const }];
  const app = toAppDefinition(
    "web",
    ["python3", "-m", "http.server"],
    { ...flags, publish, env: ["A=b=c"] },
    [{ mode: "host" }],
  );
  expect(app).toMatchObject({
    args: ["python3", "-m", "http.server"],
    env: { A: "b=c" },
    portDefinitions: [{ port: 8000 }],
    requirePorts: true,
  });
});

test("accepts a group on the cluster network without container types or network modes", () => {
  const networks = [{ name: "cluster" }];
  const volumes = [{ name: "pgdata", containerPath: "/var/lib/postgresql/data" }];
  const portMappings = [{ containerPort: 80, hostPort: 80 }];
  const apps = [
    { id: "db", container: { docker: { image: "postgres" }, volumes }, networks },
    { id: "proxy", container: { docker: { image: "nginx" }, portMappings }, networks },
  ];
  const { changes, ignored } = previewChanges([item({ id: "/store", apps }, "group")], currentDefinitions());
  expect([changes.map(({ id }) => id), ignored]).toEqual([["/store/db", "/store/proxy"], []]);
});
