// The store API: ownership, access to secrets, watches and validation errors.

import { createHash } from "node:crypto";
import { expect, test, vi } from "vitest";
import { parseAcls } from "../../../src/access/acls.ts";
import { parseCredentialsJson } from "../../../src/access/credentials.ts";
import { createAccessGate } from "../../../src/api/index.ts";
import { parseStoreChange } from "../../../src/api/store/request.ts";
import { formatAuthorization } from "../../../src/contract/auth/authorization-header.ts";
import { Store, type StoreWatchEvent } from "../../../src/frameworks/sdk/index.ts";
import { createSecretBox } from "../../../src/host/auth/store-key.ts";
import { FORMAT_VERSION } from "../../../src/state/format.ts";
import { createNamespace } from "../state/support/namespaces.ts";
import { call, sendRequest } from "./support/client.ts";
import { type Fixture, startApi } from "./support/fixture.ts";

const CREDENTIALS = [
  { principal: "ops", secret: "ops", role: "operator" },
  { principal: "vera", secret: "vera", role: "viewer" },
  { principal: "web", secret: "web", role: "framework" },
  { principal: "jobs", secret: "jobs", role: "framework" },
];
const SECRETS = createSecretBox([
  "one key of at least 32 characters",
  "another key of at least 32 characters",
]);

async function start(overrides: Parameters<typeof startApi>[2] = {}): Promise<Fixture> {
  const fixture = await startApi({}, undefined, overrides);
  await fixture.master.submit({ kind: "raise-format", format: FORMAT_VERSION });
  return fixture;
}

function startSecured(rules: object = {}): Promise<Fixture> {
  const digest = (text: string): string => createHash("sha256").update(text).digest("hex");
  const credentials = parseCredentialsJson(CREDENTIALS, digest);
  const acls = parseAcls(rules);
  if (!credentials.ok || !acls.ok) throw new Error("invalid test credentials or ACLs");
  const authenticator = {
    digest,
    credentials: () => credentials.value,
    findToken: () => null,
    isCertificateValid: () => true,
    verifyJwt: async () => null,
  };
  const requiresAuthentication = { readonly: false, readwrite: true, frameworks: true, agents: true };
  const gate = createAccessGate({
    authenticator,
    acls: () => acls.value,
    requiresAuthentication,
  });
  return start({ gate, secrets: SECRETS });
}

function storeOf(name: string, { port }: Fixture): Store {
  return new Store({
    masters: `127.0.0.1:${port}`,
    name: "state",
    credentials: { principal: name, secret: name },
  });
}

test("each principal has its own stores, and only the owner sees their secrets", async () => {
  const fixture = await startSecured();
  const web = storeOf("web", fixture);
  await web.change({ put: { host: "db1", password: { value: "sesame", secret: true } } });
  expect(await web.get("password")).toMatchObject({ value: "sesame", secret: true });
  expect((await storeOf("jobs", fixture).list()).entries).toEqual([]);
  await expect(storeOf("vera", fixture).list()).rejects.toMatchObject({ code: "refused", status: 403 });

  const visibleTo = async (name: string | null) => {
    const headers =
      name === null
        ? {}
        : { Authorization: formatAuthorization({ kind: "basic", principal: name, secret: name }) };
    return await sendRequest(fixture.port, { path: "/tepui/v1/stores/state?owner=web", headers });
  };
  expect((await visibleTo("jobs")).status).toBe(403);
  expect((await visibleTo(null)).status).toBe(401);
  expect(JSON.parse((await visibleTo("ops")).text).entries).toMatchObject([
    { key: "host", value: "db1" },
    { key: "password", value: "", hidden: true },
  ]);
  expect(
    JSON.stringify([...fixture.master.state().stores.all.values()][0]?.entries.get("password")),
  ).not.toContain("sesame");
});

test("a watch starts with a listing, resumes from a revision, and indicates when it cannot resume", async () => {
  const fixture = await start();
  const store = storeOf("web", fixture);
  await store.change({ put: { "a/1": "x", b: "x" } });
  const abort = new AbortController();
  const watch = store.watch("a/", undefined, abort.signal)[Symbol.asyncIterator]();
  const next = async (from = watch): Promise<StoreWatchEvent> => (await from.next()).value as StoreWatchEvent;
  const first = await next();
  expect(first).toMatchObject({ kind: "listing", entries: [{ key: "a/1" }] });
  await store.change({ put: { c: "outside the prefix" } });
  await store.change({ put: { "a/2": "y" }, delete: ["a/1", "b"] });
  expect(await next()).toMatchObject({
    kind: "changed",
    put: [{ key: "a/2", value: "y" }],
    deleted: ["a/1"],
  });
  const waiting = watch.next();
  abort.abort();
  expect(await waiting).toEqual({ done: true, value: undefined });

  const later = store.watch("a/", first.revision)[Symbol.asyncIterator]();
  expect(await next(later)).toMatchObject({ kind: "changed", deleted: ["a/1"] });
  await fixture.master.submit({ kind: "remove-store", store: { owner: "", name: "state" } });
  expect(await next(later)).toMatchObject({ kind: "listing", entries: [] });
});

test("a watch that starts while its store is removed ends, so that the client starts again", async () => {
  const fixture = await start();
  const { master, port } = fixture;
  await storeOf("web", fixture).change({ put: { a: "x" } });
  vi.spyOn(master, "confirmRead").mockImplementationOnce(async () => {
    await master.submit({ kind: "remove-store", store: { owner: "", name: "state" } });
    return true;
  });
  const { text } = await sendRequest(port, { path: "/tepui/v1/stores/state?watch" });
  expect(JSON.parse(text)).toMatchObject({ kind: "listing", entries: [{ key: "a" }] });
});

const INVALID_CHANGES: readonly (readonly [body: string, status: number, words: string])[] = [
  ["", 400, "JSON object"],
  ['{"puts": {}}', 400, '"puts"'],
  ['{"put": {"a": {"b": 1}}}', 400, "Serialize JSON values as strings"],
  ['{"put": {"a": "\\ud800"}}', 400, "must be a string"],
  ['{"put": {"": "x"}}', 400, "A key must have 1 to"],
  ['{"put": {"a": "x"}, "delete": ["a"]}', 400, 'in both "put" and "delete"'],
  ['{"expect": {"a": -1}}', 400, "version"],
  ['{"put": {"a": {"value": "x", "secret": true}}}', 400, "--store-key"],
  [JSON.stringify({ put: { a: "x".repeat(1024 * 1024 + 1) } }), 413, "STORE_VALUE_CHARACTERS_MAX"],
  [
    JSON.stringify({ delete: Array.from({ length: 4_001 }, (_, i) => `${i}`) }),
    413,
    "STORE_KEYS_PER_CHANGE_MAX",
  ],
];

test("an invalid change is rejected with the reason and changes nothing", async () => {
  const { port, master } = await start();
  for (const [body, status, expectedText] of INVALID_CHANGES) {
    const response = await sendRequest(port, { method: "POST", path: "/tepui/v1/stores/state", body });
    expect([response.status, response.text]).toEqual([status, expect.stringContaining(expectedText)]);
  }
  const noName = await sendRequest(port, {
    method: "POST",
    path: "/tepui/v1/stores",
    body: '{"put": {"a": "x"}}',
  });
  expect(noName.text).toContain("Specify the store");
  expect(master.state().stores.all.size).toBe(0);
});

test.each([
  ["overloaded", "Too many calls"],
  ["unknown", "may or may not take effect"],
] as const)("a change with the outcome %s gets a 503 that says so", async (kind, words) => {
  const { port, master } = await start();
  master.nextOutcome = { kind };
  const response = await call(port, "/tepui/v1/stores/state", { put: { a: "x" } });
  expect(response).toMatchObject({ status: 503, text: expect.stringContaining(words) });
});

test("a claim of another namespace's port is returned with its reason", async () => {
  const fixture = await start();
  for (const name of ["shop", "bank"]) await fixture.master.submit(createNamespace(name));
  const store = storeOf("web", fixture);
  const claim = (path: string) =>
    store.change({ put: { [path]: { value: "", declares: { paths: [path], ports: ["8080"] } } } });
  expect(await claim("/shop/a")).toMatchObject({ ok: true });
  expect(await claim("/bank/a")).toMatchObject({
    error: { kind: "claim-refused", reason: "in-use", message: expect.stringContaining("port 8080") },
  });
});

test("a secret decrypts only at its own location and with one of the configured keys", () => {
  const older = createSecretBox(["another key of at least 32 characters"]);
  const sealed = older.seal("sesame", "state/password");
  expect(sealed).not.toBe(older.seal("sesame", "state/password"));
  expect(SECRETS.open(sealed, "state/password")).toBe("sesame");
  expect(SECRETS.open(sealed, "state/shown")).toBeNull();
  expect(
    createSecretBox(["a third key of at least 32 characters"]).open(sealed, "state/password"),
  ).toBeNull();
});

test("an entry declares paths only in namespaces in which its principal may run frameworks", async () => {
  const fixture = await startSecured({
    register_frameworks: [
      { principals: { values: ["web"] }, roles: { values: ["shop"] } },
      { principals: { type: "ANY" }, roles: { type: "NONE" } },
    ],
  });
  for (const name of ["shop", "bank"]) await fixture.master.submit(createNamespace(name));
  const declared = (store: string) =>
    fixture.master.state().stores.all.get(`web/${store}`)?.entries.get("k")?.declares;
  const write = (name: string, paths: readonly string[]) =>
    new Store({
      masters: `127.0.0.1:${fixture.port}`,
      name,
      credentials: { principal: "web", secret: "web" },
    }).change({
      put: { k: { value: "", secret: true, declares: { paths } } },
    });
  await write("gang", ["/shop/a", "/other/a"]);
  await expect(write("gang", ["/shop/a", "/bank/a"])).rejects.toMatchObject({ status: 403 });
  expect(declared("gang")).toEqual({ paths: ["/shop/a", "/other/a"] });
  // A built-in framework's name does not help.
  expect(await write("docker", ["/bank/a"])).toMatchObject({ ok: true });
  expect(declared("docker")).toBeUndefined();
});

test.each(
  [
    [],
    { owner: ["/a"] },
    { paths: "/a" },
    { paths: ["a"] },
    { images: ["nginx"] },
    { pendingTasks: Array(1_001).fill("t") },
  ].map((each) => [each]),
)("rejects the invalid declaration %#", (declares) => {
  const change = parseStoreChange(JSON.stringify({ put: { k: { value: "", declares } } }));
  expect(change).toMatchObject({
    ok: false,
    error: { message: expect.stringContaining('"declares" of "k"') },
  });
});
