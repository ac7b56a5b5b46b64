// The declarations of the masters' own routes: validation, the typed call, and what loads zod.
import { readFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { expect, test } from "vitest";
import * as z from "zod";
import { findDeclaration, paramsOf } from "../../../../src/api/endpoints/routes.ts";
import { list, readJson } from "../../../../src/api/routes/fields.ts";
import { ROUTES, type RouteName } from "../../../../src/api/routes/index.ts";
import { routeRequest } from "../../../../src/contract/calls/route-request.ts";
import { parseBody } from "./parse-body.ts";

const VALIDATED = Object.entries(ROUTES).filter(
  ([, route]) => "body" in route && route.body instanceof z.ZodType,
);

test.each(VALIDATED)("%s refuses a body that is no JSON object", (_name, route) => {
  for (const text of ["{", "[]", "null", "1"])
    expect(readJson(route as object, text)).toEqual({ ok: false, error: "The body must be a JSON object" });
});

test.each<[RouteName, object, string]>([
  ["POST /tepui/v1/tokens", { principal: "ci", role: "admin", namspace: "shop" }, "namspace"],
  ["POST /tepui/v1/volumes/move", { dry_run: true }, "dry_run"],
  ["POST /tepui/v1/volume-restores", { time: 1 }, "time"],
  ["POST /tepui/v1/images/prune", { all: true, names: [] }, "names"],
  ["PUT /tepui/v1/maintenance", { hosts: ["a"], startMs: 1, duration: 1 }, "duration"],
  ["POST /tepui/v1/namespaces", { name: "shop", limits: { cpus: 1, memory: 100 } }, 'did you mean "mem"'],
])("%s refuses a mistyped field, without which it would do more", (name, body, text) => {
  expect(parseBody(name, body)).toEqual({ ok: false, error: expect.stringContaining(text) });
});

const TASK = { frameworkId: "f", taskId: "t" };

test.each<[RouteName, object, string]>([
  [
    "POST /tepui/v1/virtual-addresses",
    { name: "db", ports: [{ port: true }] },
    '"ports.0.port" must be a port',
  ],
  ["POST /tepui/v1/networks", {}, '"name" must be a string'],
  [
    "POST /tepui/v1/members",
    { kind: "join" },
    '"kind" must be one of add-learner, promote, remove, transfer',
  ],
  [
    "POST /tepui/v1/members",
    { kind: "add-learner", id: "m", raftAddress: "a b" },
    '"raftAddress" must be host:port',
  ],
  ["PUT /tepui/v1/volumes", { size: "big" }, '"size" must be a number of megabytes, or a size such as "10G"'],
  ["PUT /tepui/v1/maintenance", { hosts: [], startMs: 0 }, '"hosts" must have at least 1 item'],
  [
    "PUT /tepui/v1/maintenance",
    { hosts: ["a"], startMs: 0, drain: { leadMs: -1 } },
    '"drain.leadMs" must be at least 0',
  ],
  [
    "PUT /tepui/v1/task-networks",
    { ...TASK, networks: [{ name: "a", aliases: ["b", "c d"] }] },
    '"networks.0.aliases.1" must be a DNS name',
  ],
  [
    "POST /tepui/v1/volume-backups",
    { policy: { intervalMs: 1 } },
    '"policy.intervalMs" must be from a minute to a year',
  ],
  [
    "POST /tepui/v1/volume-backups",
    { policy: { every: 1 } },
    'Unknown field "every"; expecting intervalMs, keep, consistency, command, pauseMsMax',
  ],
])("%s names the invalid field of %j", (name, body, error) => {
  expect(parseBody(name, body)).toEqual({ ok: false, error });
});

test("the validation of a list stops at its first invalid item", () => {
  const seen: number[] = [];
  const body = list(z.number().refine((each) => seen.push(each) < 2));
  expect(readJson({ body }, "[1, 2, 3, 4]").ok).toBe(false);
  expect(seen).toEqual([1, 2]);
});

test("the master reads the segments that the typed call has encoded", () => {
  const params = { name: "shop", member: "group:a/b c" };
  const { method, path } = routeRequest("DELETE /tepui/v1/namespaces/{name}/members/{member+}", { params });
  const rest = path.slice("/tepui/v1/namespaces".length);
  const declared = findDeclaration("DELETE /tepui/v1/namespaces", rest);
  expect(method).toBe("DELETE");
  expect(declared && paramsOf(declared, rest)).toEqual(params);
  expect(findDeclaration("POST /tepui/v1/pools", "/spot/unknown")).toBeUndefined();
});

test("the typed call omits undefined parameters, and repeats lists", () => {
  expect(routeRequest("GET /tepui/v1/volumes", { query: { owner: undefined } }).path).toBe(
    "/tepui/v1/volumes",
  );
  expect(routeRequest("DELETE /tepui/v1/maintenance", { query: { host: ["a", "b&"] } }).path).toBe(
    "/tepui/v1/maintenance?host=a&host=b%26",
  );
});

const SOURCE = join(import.meta.dirname, "../../../../src");
const importsByFile = new Map<string, readonly string[]>();

/** The static imports that Node loads. */
function importsOf(file: string): readonly string[] {
  return importsByFile.getOrInsertComputed(file, () =>
    [
      ...readFileSync(file, "utf8").matchAll(/^(?:import|export) (?!type )[^;=(]*?"(\.[^"]+\.ts|zod)";/gm),
    ].map(([, path = ""]) => (path === "zod" ? path : join(dirname(file), path))),
  );
}

function loadsZod(entry: string): boolean {
  const loaded = new Set([entry]);
  for (const file of loaded) {
    if (file === "zod") return true;
    for (const each of importsOf(file)) loaded.add(each);
  }
  return false;
}

test("only the commands that load a master or a simulation load zod", () => {
  const commands = join(SOURCE, "cli/commands");
  const registry = readFileSync(join(commands, "registry.ts"), "utf8");
  const entries = [
    ...[...registry.matchAll(/import\("(.+?)"\)/g)].map(([, path = ""]) => join(commands, path)),
    ...["cli/main", "cli/program", "frameworks/sdk/index", "host/framework/index"].map((name) =>
      join(SOURCE, `${name}.ts`),
    ),
  ];
  expect([...new Set(entries)].filter(loadsZod).map((file) => relative(commands, file))).toEqual([
    "explain/whatif.ts",
    "log/restore.ts",
    "log/recover.ts",
    "install/join.ts",
    "daemons/master.ts",
    "dev/simulate.ts",
  ]);
});
