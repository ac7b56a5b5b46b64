// A master judges credentials only on a state that a quorum has confirmed recently.

import { once } from "node:events";
import { connect } from "node:net";
import { expect, test, vi } from "vitest";
import { authenticate } from "../../../../src/access/authenticator.ts";
import { mayDiagnose } from "../../../../src/api/auth/current-gate.ts";
import { StateAge } from "../../../../src/api/auth/state-age.ts";
import { issueProxyToken } from "../../../../src/api/endpoints/tepui/tokens.ts";
import { createAccessGate } from "../../../../src/api/index.ts";
import { AGENT_CONNECTION_UPGRADE } from "../../../../src/contract/agent-protocol.ts";
import {
  ACCESS_STATE_AGE_MS_MAX,
  DIAGNOSIS_STATE_AGE_MS_MAX,
  REVOCATION_CHECK_MS,
} from "../../../../src/contract/auth/limits.ts";
import { createMasterAuthenticator } from "../../../../src/host/auth/master-access.ts";
import { asIndex } from "../../../../src/kernel/ids.ts";
import { silentLogger } from "../../../../src/kernel/ports.ts";
import { seededRandom } from "../../../../src/kernel/random.ts";
import { sendRequest } from "../support/client.ts";
import { startApi } from "../support/fixture.ts";
import { OTHER } from "../support/local-master.ts";

/** The client has a token that stands in for an admin's certificate. */
async function startSecured() {
  const lateBound = { state: () => master.state(), now: () => master.now(), status: () => master.status() };
  const authenticator = createMasterAuthenticator({} as never, lateBound as never, undefined, silentLogger);
  const requiresAuthentication = { readonly: true, readwrite: true, frameworks: true, agents: true };
  const gate = createAccessGate({ authenticator, acls: () => null, requiresAuthentication });
  const { master, clock, port } = await startApi({}, undefined, { gate, memberApiAddress: () => null });
  const context = { master, random: seededRandom("tokens") };
  const reply = await issueProxyToken(context as never, { name: "kim", role: "admin", certificateId: "c1" });
  const token: string = JSON.parse(String(reply.body)).token;
  const get = async (path: string) =>
    (await sendRequest(port, { path, headers: { Authorization: `Bearer ${token}` } })).status;
  return { master, clock, port, token, get, authenticator };
}

test("requests share one confirmation, which is renewed while they go on", async () => {
  const { master, clock, get } = await startSecured();
  const confirmRead = vi.spyOn(master, "confirmRead");
  for (let i = 0; i < 10; i++) expect(await get("/flags")).toBe(200);
  expect(confirmRead).toHaveBeenCalledTimes(1);
  confirmRead.mockReturnValue(new Promise(() => undefined));
  clock.advance(ACCESS_STATE_AGE_MS_MAX);
  expect(await get("/flags")).toBe(200);
  expect(confirmRead).toHaveBeenCalledTimes(2);
});

test("a leader that does not know that it was deposed refuses, except for its diagnosis", async () => {
  const { master, clock, get } = await startSecured();
  expect(await get("/flags")).toBe(200);
  clock.advance(ACCESS_STATE_AGE_MS_MAX + 1);
  vi.spyOn(master, "confirmRead").mockImplementation(async () => {
    setImmediate(() => clock.advance(1_000));
    return false;
  });
  expect([await get("/flags"), await get("/tepui/v1/status")]).toEqual([503, 200]);
});

test.for([
  ["admin", true],
  ["viewer", false],
] as const)("long after the loss of the quorum, may the %s diagnose: %s", async ([role, may]) => {
  const { master, clock } = await startSecured();
  const age = new StateAge({ master, clock, isLeading: () => true } as never, undefined as never);
  const check = () => mayDiagnose({ name: "kim", role, tokenId: "t1" }, { url: "/metrics" } as never, age);
  await age.confirm();
  clock.advance(DIAGNOSIS_STATE_AGE_MS_MAX);
  expect(check()).toBe(true);
  clock.advance(1);
  expect(check()).toBe(may);
});

test("a follower's state is recent only while it includes the leader's commit index", async () => {
  const { master, clock } = await startSecured();
  master.loseLeadership(OTHER);
  const status = master.status();
  const commitIndexWithin = async () => ({ index: status.appliedIndex, requestedAt: clock.monotonicMs() });
  const age = new StateAge({ master, clock, isLeading: () => false }, { commitIndexWithin });
  expect([age.isRecent, await age.confirm(), age.isRecent]).toEqual([false, true, true]);
  vi.spyOn(master, "status").mockReturnValue({ ...status, appliedIndex: asIndex(0) });
  expect(age.isRecent).toBe(false);
});

test("a token that a certificate has requested ends with it", async () => {
  const { master, token, authenticator } = await startSecured();
  expect(await authenticate(authenticator, { kind: "bearer", token })).toMatchObject({ name: "kim" });
  master.state().revokedCertificates.set("c1", {} as never);
  expect(await authenticate(authenticator, { kind: "bearer", token })).toBeNull();
});

test("an agent's connection ends with its token", async () => {
  const { master, clock, port, token } = await startSecured();
  const socket = connect(port, "127.0.0.1");
  const headers = [
    "Host: 127.0.0.1",
    "Connection: Upgrade",
    `Upgrade: ${AGENT_CONNECTION_UPGRADE}`,
    `Authorization: Bearer ${token}`,
  ];
  socket.write(`GET /tepui/v1/agent HTTP/1.1\r\n${headers.join("\r\n")}\r\n\r\n`);
  expect(String(await once(socket, "data"))).toContain("101");
  master.state().revokedCertificates.set("c1", {} as never);
  clock.advance(REVOCATION_CHECK_MS);
  await once(socket, "close");
});
