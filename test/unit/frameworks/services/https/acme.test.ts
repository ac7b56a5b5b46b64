// Errors, accounts, renewal information and revocations, against the mock of Boulder.
// Guards: access.
import { expect, test } from "vitest";
import { thumbprintOf } from "../../../../../src/frameworks/services/ingress/http/acme.ts";
import { RecordCache } from "../../../../../src/frameworks/services/ingress/http/record-cache.ts";
import { AcmeWorld, HOST, START } from "./acme-world.ts";
import { DAY, HOUR, MINUTE, problem, UNPAUSE_LINK } from "./boulder.ts";

async function servingWorld(): Promise<AcmeWorld> {
  const world = new AcmeWorld();
  await world.settle();
  expect(await world.served()).toBe(0);
  return world;
}

const STEPS = [
  "directory",
  "newNonce",
  "newAccount",
  "newOrder",
  "authorization",
  "challenge",
  "finalize",
  "order",
  "certificate",
];

test.each(STEPS)("an order survives a 503 and a lost response of %s", async (failing) => {
  const world = await servingWorld();
  let requests = 0;
  world.boulder.intercept = async (resource, respond) => {
    if (resource !== failing || ++requests > 2) return await respond();
    if (requests === 1) return new Response("<html>", { status: 503, headers: { "retry-after": "7" } });
    await respond();
    throw new TypeError("the connection was reset");
  };
  await world.renew();
  await world.settle();
  expect([await world.served(), await world.problems()]).toEqual([1, ""]);
  expect(world.waits).toEqual(expect.arrayContaining([7_000, 2_000]));
});

test("an order waits the minute that follows an internal error, and replaces a refused nonce", async () => {
  const world = new AcmeWorld();
  const errors = [problem(500, "serverInternal", "database error", "60")];
  world.boulder.intercept = async (resource, respond) => {
    if (resource === "finalize" && !world.waits.includes(0)) world.boulder.forgetNonces();
    return (resource === "newOrder" && errors.pop()) || (await respond());
  };
  await world.settle();
  expect([await world.served(), world.waits]).toEqual([0, [60_000, 0, 3_000]]);
});

test.each(["3600", new Date(START + HOUR).toUTCString()])(
  "a long Retry-After ends the order, and holds even against a request (%#)",
  async (retryAfter) => {
    const world = new AcmeWorld();
    let requests = 0;
    world.boulder.intercept = async (resource, respond) => {
      if (resource !== "newOrder" || ++requests > 1) return await respond();
      const response = problem(429, "rateLimited", "too many certificates", retryAfter);
      response.headers.set("date", new Date(START).toUTCString());
      return response;
    };
    await world.settle();
    expect(await world.problems()).toBe(
      `critical: ${HOST} has no certificate yet; the last order failed: the ACME server says "too many certificates". The next attempt is at 2030-01-01T01:00:00Z`,
    );
    await world.renew();
    await world.run(2 * HOUR);
    expect(world.minutes()).toEqual([60]);
  },
);

test.each([
  ["dns", true],
  ["connection", true],
  ["unauthorized", true],
  ["caa", false],
  ["serverInternal", false],
])("a challenge that fails with %s quotes the server (blames DNS: %s)", async (type, isDns) => {
  const world = new AcmeWorld();
  world.boulder.validate = () => type;
  await world.settle();
  const text = await world.problems();
  expect(text).toContain(`the ACME server says "${type} problem of ${HOST}"`);
  expect(text.includes("DNS record")).toBe(isDns);
});

test("a refused contact is reported, and another one takes effect at once", async () => {
  const world = new AcmeWorld();
  world.settings = { ...world.settings, acme: "ops@example.com" };
  await world.run(5 * HOUR, 10 * MINUTE);
  const reason = '"the contact has a forbidden domain". An admin can set another address';
  expect(await world.accountStatus()).toEqual({ kind: "refused", message: expect.stringContaining(reason) });
  expect(await world.problems()).toContain(reason);
  expect(await world.problems()).not.toContain("DNS");
  world.settings = { ...world.settings, acme: "ops@shop.test" };
  await world.settle();
  expect([await world.served(), await world.accountStatus()]).toEqual([0, { kind: "valid" }]);
});

test("the link of a paused account is shown whole, and a request ends the backoff", async () => {
  const world = new AcmeWorld();
  world.boulder.paused.add(HOST);
  await world.run(5 * HOUR, 10 * MINUTE);
  expect(await world.problems()).toContain(`${UNPAUSE_LINK}". The next attempt`);
  world.boulder.paused.clear();
  await world.renew();
  await world.settle();
  expect(await world.served()).toBe(0);
});

test.each(["revoked", "deactivated"] as const)("a new key replaces an account that is %s", async (status) => {
  const world = await servingWorld();
  for (const account of world.boulder.accounts) account.status = status;
  world.now += 65 * DAY;
  await world.settle();
  expect(await world.problems()).toMatch(
    new RegExp(`^warning: .* is ${status}". An admin .* --new-acme-key`),
  );
  await world.replaceKey();
  await world.settle();
  expect([await world.served(), world.boulder.accounts.length]).toEqual([1, 2]);
});

test.each([true, false])("a new key keeps a valid account (the leader survives: %s)", async (survives) => {
  const world = await servingWorld();
  const keys = async () => [...(await RecordCache.load(world.store)).all("account").values()];
  const before = await keys();
  await world.replaceKey();
  expect(await world.accountStatus()).toEqual({ kind: "pending" });
  await world.step(survives);
  await world.settle();
  const [key = "", ...others] = await keys();
  expect([before.includes(key), others]).toEqual([false, []]);
  world.boulder.validate = (_, thumbprint) => (thumbprint === thumbprintOf(key) ? undefined : "unauthorized");
  await world.renew();
  await world.settle();
  expect([await world.served(), world.boulder.accounts.length]).toEqual([1, 1]);
});

test("a renewal is in the server's window, and names the certificate that it replaces", async () => {
  const world = await servingWorld();
  // Half of all serial numbers need a leading zero.
  for (let renewals = 1; renewals <= 8; renewals++) {
    for (const [days, served] of [
      [59, renewals - 1],
      [2, renewals],
    ] as const) {
      world.now += days * DAY;
      await world.settle();
      expect(await world.served()).toBe(served);
    }
  }
  const { orders, issued } = world.boulder;
  expect(orders.slice(1).map(({ replaces }) => replaces)).toEqual(issued.slice(0, -1).map(({ id }) => id));
});

test("a certificate that the server revokes is replaced within six hours, or else is a critical problem", async () => {
  const world = await servingWorld();
  const revokeAll = () => {
    for (const each of world.boulder.issued) each.revoked = 4;
  };
  await world.run(10 * DAY, 6 * HOUR);
  revokeAll();
  await world.run(6 * HOUR, HOUR);
  expect(await world.served()).toBe(1);
  world.boulder.validate = () => "connection";
  revokeAll();
  await world.run(7 * HOUR, HOUR);
  expect(await world.problems()).toMatch(/^critical: the ACME server has revoked the certificate/);
});

test.each([
  ["no window", { suggestedWindow: {} }, [0, 60]],
  [
    "an early window",
    { suggestedWindow: { start: "2030-01-21T00:30:00Z", end: "2030-01-21T01:00:00Z" } },
    [0, 21],
  ],
  [
    "a window after the expiry",
    { suggestedWindow: { start: "2031-01-01T00:00:00Z", end: "2031-01-02T00:00:00Z" } },
    [0, 60],
  ],
])("renewal information with %s", async (_, info, days) => {
  const world = new AcmeWorld();
  world.boulder.intercept = async (resource, respond) =>
    resource === "renewalInfo" && world.boulder.issued.length === 1 ? Response.json(info) : await respond();
  await world.run(62 * DAY, DAY);
  expect(world.minutes().map((minute) => Math.round((minute * MINUTE) / DAY))).toEqual(days);
});

test("a server that wants every certificate renewed at once causes no loop", async () => {
  const world = new AcmeWorld();
  const suggestedWindow = { start: "2029-01-01T00:00:00Z", end: "2029-01-02T00:00:00Z" };
  world.boulder.intercept = async (resource, respond) =>
    resource === "renewalInfo" ? Response.json({ suggestedWindow }) : await respond();
  await world.run(150 * MINUTE);
  expect(world.minutes()).toEqual([0, 60, 120]);
});

test("a request gets a new key, and revokes only a leaked one, after its replacement", async () => {
  const world = await servingWorld();
  const revocations = () => world.boulder.issued.map(({ revoked }) => revoked);
  const isRenewing = async () => (await world.status()).hosts[0]?.isRenewing === true;
  await world.renew();
  expect(await isRenewing()).toBe(true);
  await world.settle();
  expect(await isRenewing()).toBe(false);
  world.boulder.validate = () => "connection";
  await world.renew(true);
  await world.settle();
  expect(await world.problems()).toMatch(
    /^critical: the leaked certificate .* is not replaced or revoked yet/,
  );
  expect([await world.served(), revocations()]).toEqual([1, [undefined, undefined]]);
  world.boulder.validate = () => undefined;
  world.boulder.intercept = async (resource, respond) =>
    resource === "revokeCert" ? problem(503, "serverInternal", "maintenance", "600") : await respond();
  await world.run(2 * MINUTE);
  expect(await world.problems()).toMatch(/^warning: .* its revocation failed .*"maintenance"/);
  expect(await isRenewing()).toBe(true);
  const { entries } = await world.store.list();
  expect(entries.filter(({ value, secret }) => value.includes("PRIVATE KEY") && !secret)).toEqual([]);
  world.boulder.intercept = (_, respond) => respond();
  world.failOver();
  await world.step(false);
  await world.settle();
  expect([await world.served(), await world.problems(), revocations()]).toEqual([
    2,
    "",
    [undefined, 1, undefined],
  ]);
  const keys = world.boulder.issued.map(({ x509 }) => x509.publicKey.export({ format: "jwk" }).x);
  expect(new Set(keys).size).toBe(3);
});

test("a leaked certificate is revoked, and never served again, if its service is removed first", async () => {
  const world = await servingWorld();
  const { sites } = world;
  await world.renew(true);
  world.sites = [];
  await world.settle();
  world.sites = sites;
  expect([await world.served(), world.boulder.issued[0]?.revoked]).toEqual([-1, 1]);
});
