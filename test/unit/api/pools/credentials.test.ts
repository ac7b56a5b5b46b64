// What a pool's invitation, certificates and token allow, and what they do not.
// Guards: data and access.
import { expect, test } from "vitest";
import { findJoinRisks } from "../../../../src/api/health/join-watch.ts";
import { problemsView } from "../../../../src/history/views/problems.ts";
import { MastersUnavailable } from "../../../../src/host/tls/certificate-requests.ts";
import {
  formatInvitation,
  parseInvitation,
  rejectLastingInvitation,
} from "../../../../src/host/tls/invitation.ts";
import { createCa, requestCertificate } from "../../../../src/http/ca.ts";
import { POOL_MACHINE_ATTRIBUTE } from "../../../../src/kernel/agents/pools.ts";
import { assertDefined } from "../../../../src/kernel/assert.ts";
import { asId, asMillis } from "../../../../src/kernel/ids.ts";
import {
  CERTIFICATES_PER_NAME_MAX,
  FIRST_CERTIFICATE_MS,
  REVOKED_INVITATIONS_MAX,
} from "../../../../src/state/limits.ts";
import { checkIssue } from "../../../../src/state/pools/credentials.ts";
import { putPool } from "../../../../src/state/pools/events.ts";
import type { MachinePhase } from "../../../../src/state/pools/sizing/types.ts";
import { type Credential, startSecuredMaster } from "./secured-master.ts";

const POOLS = "/tepui/v1/pools";

async function withPool(max = 2) {
  const cluster = await startSecuredMaster();
  const { master, clock, asAdmin, send } = cluster;
  for (const name of ["spot", "other"]) await asAdmin(`POST ${POOLS}`, { name, max });
  const { id, invitation } = await asAdmin(`POST ${POOLS}/spot/invitations`);
  async function problems(): Promise<string> {
    for (let second = 0; second < 7; second++) {
      clock.advance(1_000);
      await new Promise(setImmediate);
    }
    const all = problemsView(master.state(), clock.wallMs(), (bytes) => bytes).problems;
    return all.flatMap(({ kind, text }) => (kind === "cannot-join" ? text : [])).join("\n");
  }
  const certify = async (credential: Credential, name: string, more = {}) =>
    await send(credential, "POST /tepui/v1/certificates", {
      request: (await requestCertificate(name)).request,
      name,
      hosts: [],
      ...more,
    });
  function order(name: string, phase: MachinePhase): void {
    const machines = [{ name, phase, since: asMillis(0), orderedAt: asMillis(0) }];
    const pool = assertDefined(master.state().pools?.get("spot"), "the pool");
    putPool(master.state(), { ...pool, sizing: { wanted: 1, missing: 0, spare: 0, unhelped: [], machines } });
  }
  return { ...cluster, id, invitation, problems, certify, order };
}

function credentialOf(invitation: string): Credential {
  const parsed = parseInvitation(invitation);
  return "token" in parsed ? parsed.token : { cert: parsed.cert, key: parsed.key };
}

test("a pool's certificate registers only in that pool, with an id and a hostname of its own", async () => {
  const { invitation, joinAs, register, master } = await withPool(5);
  await register("db", "agent:db", undefined, { agentId: asId("db") });
  await master.submit({ kind: "release-agent", agentId: asId("db") });
  const [a, b] = [await joinAs("db", invitation), await joinAs("db", invitation)];
  expect(a.name).toMatch(/^agent:spot\/db-\w+$/);
  expect(b.name).not.toBe(a.name);
  expect(a.certificate.checkHost("db")).toBeUndefined();
  for (const pool of [undefined, "other"])
    expect(await register("a", a.name, pool)).toContain("valid only in pool spot");
  expect(await register("DB", a.name, "spot")).toContain("belongs to agent db outside pool spot");
  expect(await register("a", a.name, "spot", { agentId: asId("db") })).toBe("Agent db is not in pool spot");
  const attributes = { [POOL_MACHINE_ATTRIBUTE]: "spot-1" };
  for (const holder of [a.name, "agent:c"])
    expect(await register("a", holder, "spot", { attributes })).toContain("does not match the certificate");
  expect(await register("a", a.name, "spot", { agentId: asId("a") })).toBe("done");
  // It has no session here, so the API has disconnected it.
  assertDefined(master.state().agents.get(asId("a")), "a").connection = {
    kind: "connected",
    connectionId: "1",
  };
  expect(await register("a2", a.name, "spot")).toContain("already uses the certificate");
  expect(await register("b", b.name, "spot", { agentId: asId("a") })).toContain(`belongs to ${a.name}`);
});

test("an invitation only requests certificates, and nobody else can request a pool's names", async () => {
  const { invitation, send, certify, joinAs, asAdmin } = await withPool();
  for (const request of ["GET /tepui/v1/agent", "POST /tepui/v1/tickets", `GET ${POOLS}/spot`])
    expect((await send(credentialOf(invitation), request)).status).toBe(403);
  const a = await joinAs("a", invitation);
  const { token } = await asAdmin("POST /tepui/v1/tokens", { principal: "invited-agents", role: "agent" });
  expect((await certify(token, a.name.slice("agent:".length))).status).toBe(400);
  expect((await certify(a.credential, "db")).status).toBe(403);
  expect(() => rejectLastingInvitation([`--join=${invitation}`])).toThrow("tasks can read the arguments");
});

test("the maximum bounds a pool's certificates, and unused ones last an hour", async () => {
  const { invitation, joinAs, register, certify, problems, master } = await withPool();
  const [a, b] = [await joinAs("a", invitation), await joinAs("b", invitation)];
  expect(Date.parse(a.certificate.validTo)).toBeLessThanOrEqual(Date.now() + FIRST_CERTIFICATE_MS);
  await expect(joinAs("c", invitation)).rejects.toThrow("2 machines of pool spot have a certificate");
  expect(checkIssue(master.state(), "agent:spot/c-1", Date.now() + FIRST_CERTIFICATE_MS + 1)).toBeNull();
  const renew = () => certify(a.credential, a.name.slice("agent:".length));
  expect((await renew()).status).toBe(409);
  await register("a", a.name, "spot");
  await register("b", b.name, "spot");
  expect((await renew()).status).toBe(200);
  const latest = assertDefined([...master.state().certificates.values()].at(-1), "a certificate");
  expect(latest.expiresAt).toBeGreaterThan(Date.now() + 300 * 86_400_000);
  const refusal = await joinAs("c", invitation).catch((error: unknown) => error);
  expect(refusal).toBeInstanceOf(MastersUnavailable);
  expect(String(refusal)).toContain("maximum of 2 machines");
  expect(await problems()).toMatch(/^Pool spot turns machines away: /);
  for (let n = 0; n < CERTIFICATES_PER_NAME_MAX; n++)
    await master.submit({ kind: "note-certificate", certificate: { ...latest, id: `${n}` } });
  expect((await renew()).text).toContain("CERTIFICATES_PER_NAME_MAX");
});

test("a revoked invitation admits nobody and is reported, and members keep their certificates", async () => {
  const { id, invitation, joinAs, asAdmin, problems, master, send, register } = await withPool();
  const a = await joinAs("a", invitation);
  await asAdmin(`DELETE /tepui/v1/tokens?id=${id}`);
  expect((await asAdmin("GET /tepui/v1/tokens")).tokens).toEqual([]);
  await expect(joinAs("b", invitation)).rejects.toThrow(`The invitation ${id} was revoked`);
  expect(await problems()).toContain(`The invitation ${id} was revoked`);
  const next = await asAdmin(`POST ${POOLS}/spot/invitations`);
  expect((await joinAs("a", next.invitation, a.workDirectory)).name).toBe(a.name);
  for (let n = 0; n <= REVOKED_INVITATIONS_MAX; n++)
    await asAdmin(`DELETE /tepui/v1/tokens?id=${(await asAdmin(`POST ${POOLS}/spot/invitations`)).id}`);
  expect(master.state().tokens.size).toBe(REVOKED_INVITATIONS_MAX + 1);

  const { token } = await asAdmin(`POST ${POOLS}/spot/tokens`);
  await asAdmin(`DELETE ${POOLS}/spot`);
  await asAdmin(`DELETE ${POOLS}/other`);
  expect(await register("a", a.name)).toContain("valid only in pool spot");
  await expect(asAdmin(`POST ${POOLS}/spot/tokens`)).rejects.toThrow("Pool spot not found");
  await asAdmin(`POST ${POOLS}`, { name: "spot" });
  await expect(joinAs("b", next.invitation)).rejects.toThrow("401");
  expect((await send(token, `GET ${POOLS}/spot`)).status).toBe(401);
});

test("a pool's token reads and runs only that pool", async () => {
  const { asAdmin, send, order } = await withPool();
  const { token } = await asAdmin(`POST ${POOLS}/spot/tokens`);
  order("m1", "creating");
  for (const request of [`GET ${POOLS}/spot`, `POST ${POOLS}/spot/machines/m1/invitation`])
    expect((await send(token, request)).status).toBe(200);
  const refused = [
    ...["", "/other", "/spot2", "/spot/../other"].map((rest) => `GET ${POOLS}${rest}`),
    ...["", "/other/sync", "/other/machines/m1/invitation", "/spot/invitations", "/spot/tokens"].map(
      (rest) => `POST ${POOLS}${rest}`,
    ),
    ...[`PUT ${POOLS}/spot`, `DELETE ${POOLS}/spot`, "GET /state", "POST /api/v1", "POST /tepui/v1/tickets"],
  ];
  for (const request of refused)
    expect([request, (await send(token, request)).status]).toEqual([request, 403]);
  const viewer = await asAdmin("POST /tepui/v1/tokens", { principal: "kim", role: "viewer" });
  for (const rest of ["machines/m1/invitation", "invitations", "tokens"])
    expect((await send(viewer.token, `POST ${POOLS}/spot/${rest}`)).status).toBe(403);
});

test("a viewer cannot create a pool", async () => {
  const { asAdmin, send, master } = await startSecuredMaster();
  const { token } = await asAdmin("POST /tepui/v1/tokens", { principal: "kim", role: "viewer" });
  expect((await send(token, `POST ${POOLS}`, { name: "spot" })).status).toBe(403);
  expect(master.state().pools).toBeUndefined();
});

test("a machine's invitation works while the machine is ordered and has not joined, and asking again writes nothing", async () => {
  const { asAdmin, joinAs, register, order, master, send } = await withPool();
  const invite = async (): Promise<string> =>
    (await asAdmin(`POST ${POOLS}/spot/machines/m1/invitation`)).invitation;
  await expect(invite()).rejects.toThrow("409 Pool spot does not wait for a machine m1");
  order("m1", "booting");
  const { eventCount } = master.state();
  const [first, second] = [await invite(), await invite()];
  expect(master.state().eventCount).toBe(eventCount);
  expect((await send(credentialOf(first), "GET /tepui/v1/agent")).status).toBe(403);
  order("m1", "deleting");
  await expect(joinAs("a", first)).rejects.toThrow("does not wait");
  order("m1", "booting");
  const { name, machine } = await joinAs("a", first);
  expect(machine).toBe("m1");
  for (const attributes of [{}, { [POOL_MACHINE_ATTRIBUTE]: "m2" }])
    expect(await register("a", name, "spot", { attributes })).toContain("does not match");
  expect(await register("a", name, "spot", { attributes: { [POOL_MACHINE_ATTRIBUTE]: "m1" } })).toBe("done");
  await expect(invite()).rejects.toThrow("409 Machine m1 has already joined");
  await expect(joinAs("b", second)).rejects.toThrow("Machine m1 has already joined");
});

test("an invitation finds the masters under a name that their certificates lack", async () => {
  const { asAdmin, joinAs, address } = await withPool();
  const alias = address.replace("127.0.0.1", "localhost");
  const { invitation } = await asAdmin(`POST ${POOLS}/spot/invitations`, { masters: [alias] });
  expect(parseInvitation(invitation).masters).toEqual([alias, address]);
  expect(
    (await joinAs("a", formatInvitation({ ...parseInvitation(invitation), masters: [alias] }))).name,
  ).toMatch(/^agent:spot/);
  const stranger = (await startSecuredMaster()).address;
  await expect(asAdmin(`POST ${POOLS}/spot/invitations`, { masters: [stranger] })).rejects.toThrow(
    "reaches no master of this cluster",
  );
  await expect(asAdmin(`POST ${POOLS}/spot/invitations`, { masters: ["a b:x"] })).rejects.toThrow("400");
});

test("the leader warns before an invitation loses its masters, its CA or its signer", async () => {
  const { id, master, signer, files, ca, address, asAdmin, joinAs } = await withPool();
  const [self] = master.members();
  async function risk(addresses: readonly string[], statuses: Record<string, number> = {}) {
    const members = addresses.map((apiAddress) => ({ ...assertDefined(self, "m1"), apiAddress }));
    const context = {
      signer,
      trust: () => null,
      master: Object.create(master, { members: { value: () => members } }),
    };
    return (await findJoinRisks(context, async (each) => statuses[each] ?? null))
      .map(({ reason }) => reason)
      .join();
  }
  expect(await risk([address])).toBe("");
  expect(await risk([address], { [address]: 404 })).toContain("has no --tls-ca-key");
  expect(await risk([address, "b:1", "c:1"])).toContain(
    `its invitation ${id} names only 1 of the 3 current masters`,
  );
  expect(await risk(["b:1"])).toContain("names none of the 1");
  expect(await risk(["b:1"], { [address]: 200 })).toBe("");

  const next = await createCa("next", Date.now() + 5_000);
  files.ca = Buffer.from(ca.cert + next.cert);
  expect(await risk([address])).toContain("does not name the new CA");
  const { invitation } = await asAdmin(`POST ${POOLS}/spot/invitations`);
  files.ca = Buffer.from(next.cert + ca.cert);
  expect(await risk([address])).toContain("names a CA that was replaced");
  await asAdmin(`DELETE /tepui/v1/tokens?id=${id}`);
  expect(await risk([address])).toBe("");
  files.ca = Buffer.from(ca.cert);
  const { authority, nextAuthority = "" } = parseInvitation(invitation);
  const afterRotation = {
    ...parseInvitation(invitation),
    authority: nextAuthority,
    nextAuthority: authority,
  };
  expect((await joinAs("a", formatInvitation(afterRotation))).name).toMatch(/^agent:spot/);
});
