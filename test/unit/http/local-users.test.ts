// A server without authentication finds the Unix user of a loopback client, and refuses the client if it cannot.
// Guards: access.
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { setImmediate } from "node:timers/promises";
import { expect, onTestFinished, test } from "vitest";
import {
  toAgentAccessConfig,
  toMasterAccessConfig,
} from "../../../src/cli/commands/daemons/auth-settings.ts";
import { guardOpenDaemon } from "../../../src/host/auth/open-access.ts";
import { createPeerGuard, servedUsers } from "../../../src/http/local-users/guard.ts";
import { PeerUsers } from "../../../src/http/local-users/peer-user.ts";
import { createHttpServer } from "../../../src/http/server.ts";

const UID = process.geteuid?.() ?? 0;
const OWN = { ok: true, value: UID };
const CLOSED = { ok: false, error: "the client has closed its socket" };

async function pair(listenHost = "127.0.0.1", host = listenHost) {
  const server = createServer({ pauseOnConnect: true }).listen(0, listenHost);
  await once(server, "listening");
  const client = connect((server.address() as AddressInfo).port, host);
  const [[accepted]] = (await Promise.all([once(server, "connection"), once(client, "connect")])) as [
    [Socket],
    [],
  ];
  server.close();
  onTestFinished(() => {
    client.destroy();
    accepted.destroy();
  });
  return { client, accepted };
}

function temporaryDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), "tepui-sockets-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  return directory;
}

test.each([
  ["127.0.0.1", "127.0.0.1"],
  ["127.0.3.4", "127.0.3.4"],
  ["::1", "::1"],
  ["::ffff:127.0.0.1", "127.0.0.1"],
  ["127.0.0.1", "::ffff:127.0.0.1"],
])("a server on %s knows the user of a client that connects to %s", async (listenHost, host) => {
  expect(await new PeerUsers().find((await pair(listenHost, host)).accepted)).toEqual(OWN);
});

test("many connections at once all get their user", async () => {
  const [pairs, users] = [await Promise.all(Array.from({ length: 200 }, () => pair())), new PeerUsers()];
  expect(await Promise.all(pairs.map(({ accepted }) => users.find(accepted)))).toEqual(pairs.map(() => OWN));
});

test("connections that arrive in consecutive turns share their passes", async () => {
  const pairs = await Promise.all(Array.from({ length: 100 }, () => pair()));
  const [users, turns] = [new PeerUsers(), new Set<number>()];
  const found: Promise<unknown>[] = [];
  for (const { accepted } of pairs) {
    found.push(users.find(accepted).then(() => turns.add(found.length)));
    await setImmediate();
  }
  await Promise.all(found);
  expect(turns.size).toBeLessThan(pairs.length / 2);
});

test("a client that has closed its socket is nobody, and one that has only finished sending keeps its user", async () => {
  const [closed, finished] = [await pair(), await pair()];
  await once(closed.client.destroy(), "close");
  await once(finished.client.end(), "finish");
  expect(await new PeerUsers().find(closed.accepted)).toEqual(CLOSED);
  expect(await new PeerUsers().find(finished.accepted)).toEqual(OWN);
});

test("after a reset, a row with the client's addresses belongs to another connection", async () => {
  const [{ client, accepted }, directory] = [await pair(), temporaryDirectory()];
  writeFileSync(join(directory, "tcp"), readFileSync("/proc/net/tcp"));
  expect(await new PeerUsers(directory).find(accepted)).toEqual(OWN);
  await once(client.resetAndDestroy(), "close");
  expect(await new PeerUsers(directory).find(accepted)).toEqual(CLOSED);
});

test("a table that is unreadable or lacks the client refuses it, and the refusal says why", async () => {
  const [{ accepted }, directory] = [await pair(), temporaryDirectory()];
  const examine = () => createPeerGuard("It", "", new Set([UID]), new PeerUsers(directory))(accepted);
  expect(await examine()).toEqual({ uid: undefined, refusal: expect.stringMatching(/ENOENT.*tcp/) });
  writeFileSync(join(directory, "tcp"), "");
  expect((await examine())?.refusal).toContain("does not list the client's socket");
});

test.each([
  [1000, undefined, [0, 1000]],
  [0, "1001", [0, 1001]],
  [0, "", [0]],
  [0, "1e3", [0]],
])("uid %i with SUDO_UID %j serves %j", (uid, SUDO_UID, users) => {
  expect([...servedUsers(uid, { SUDO_UID })]).toEqual(users);
});

test.each([
  [[UID], "/", "200"],
  [[], "/", `403.*runs as uid ${UID}.*--insecure-api`],
  [[], "/executor", "200"],
])("a server for the users %j responds to %s with %s", async (users, path, expected) => {
  const peerGuard = createPeerGuard("It", undefined, new Set(users));
  const server = createHttpServer(
    { peerGuard, admitsLocalUser: ({ url }) => url === "/executor" },
    (_, response) => response.end(),
  );
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  const client = connect((server.address() as AddressInfo).port, "127.0.0.1");
  expect(await text(client.end(`GET ${path} HTTP/1.0\r\n\r\n`))).toMatch(
    new RegExp(`^HTTP/1.1 ${expected}`, "s"),
  );
});

const ALL_AGENT_REALMS = {
  authenticateHttpReadonly: true,
  authenticateHttpReadwrite: true,
  authenticateHttpExecutors: true,
} as const;

test.each([
  [toMasterAccessConfig({}), true],
  [toMasterAccessConfig({ authenticateHttpReadonly: true, authenticateHttpReadwrite: true }), true],
  [toMasterAccessConfig({ credentials: "file", authenticateHttpReadonly: "false" }), false],
  [toAgentAccessConfig({ acls: "file" }), true],
  [toAgentAccessConfig({ join: "invitation" }), false],
  [toAgentAccessConfig(ALL_AGENT_REALMS), false],
])("only a flag can open a realm to everyone: case %#", (config, expected) => {
  expect(config.lacksAuthentication).toBe(expected);
});

test.each(["0.0.0.0", "::", "10.0.0.1"])(
  "a daemon on %s needs authentication or --insecure-api",
  async (listenHost) => {
    const open = { daemon: "master", listenHost, lacksAuthentication: true, insecureApi: false } as const;
    await expect(guardOpenDaemon(open)).rejects.toThrow(/reachable from other machines.*--insecure-api/);
    expect(await guardOpenDaemon({ ...open, insecureApi: true })).toBeUndefined();
    expect(await guardOpenDaemon({ ...open, lacksAuthentication: false })).toBeUndefined();
  },
);
