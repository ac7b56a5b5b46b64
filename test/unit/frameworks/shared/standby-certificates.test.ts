// Client certificates at a leader and its standby, over real TLS. A fake stands for the masters.
import { text } from "node:stream/consumers";
import { beforeAll, expect, onTestFinished, test } from "vitest";
import { parseAuthorization } from "../../../../src/contract/auth/authorization-header.ts";
import { json } from "../../../../src/frameworks/shared/api/reply.ts";
import { mount } from "../../../../src/frameworks/shared/api/route.ts";
import { ApiServer } from "../../../../src/frameworks/shared/api/server.ts";
import { formatForwarded } from "../../../../src/frameworks/shared/auth/forwarded-certificate.ts";
import type { Authorizer } from "../../../../src/frameworks/shared/auth/gate.ts";
import { nodeClock } from "../../../../src/host/node/clock.ts";
import { createTlsPort } from "../../../../src/host/tls/port.ts";
import { createCa, issueCertificate, type KeyPair } from "../../../../src/http/ca.ts";
import { requestCluster } from "../../../../src/http/client.ts";
import { silentLogger } from "../../../../src/kernel/ports.ts";

const HOST = "127.0.0.1";
const YEAR_MS = 366 * 86_400_000;
const ADMIN = { id: "1", name: "admin", role: "admin", expiresAt: 1 };

let ca: KeyPair;
beforeAll(async () => {
  ca = await createCa("test", Date.now() - 2 * YEAR_MS);
});

const issue = (name: string, role: string, offsetMs = 0, issuer = ca) =>
  issueCertificate(issuer, { name, role, hosts: [HOST] }, Date.now() + offsetMs);

const authorizer: Authorizer = async ({ certificate, isOwn }) => {
  const client = isOwn ? { name: "services", role: "framework" } : certificate;
  return client === undefined
    ? { status: 401, isAllowed: false, reason: "Log in" }
    : {
        status: 200,
        isAllowed: true,
        reason: "",
        name: client.name,
        identity: `${client.name} ${client.role}`,
      };
};

async function start(own: KeyPair, leader?: string): Promise<string> {
  const current = { cert: Buffer.from(own.cert), key: Buffer.from(own.key), ca: Buffer.from(ca.cert) };
  const files = { current: () => current, onChange: () => undefined, stop: () => undefined };
  const server = new ApiServer({
    routes: mount(
      "test",
      () => ({}),
      [{ method: "GET", path: "/who", permission: "view" }],
      (_core, _route, { credential }, { rights }) => json([rights?.principal, credential?.certificate?.name]),
    ),
    leader: () => ({ isLeader: leader === undefined, address: leader }),
    clock: nodeClock,
    logger: silentLogger,
    authorizer,
    trust: current,
    tls: createTlsPort({ files, logger: silentLogger }),
  });
  onTestFinished(() => server.close());
  return `${HOST}:${(await server.listen(HOST, 0)).port}`;
}

async function startBoth(standbyName = "services") {
  const leader = await start(await issue("services", "framework"));
  return { leader, standby: await start(await issue(standbyName, "framework"), leader) };
}

function who(address: string, client?: KeyPair, headers = {}): Promise<string> {
  return new Promise((resolve, reject) => {
    const trust = { ca: ca.cert, ...client };
    requestCluster(
      `http://${address}/who`,
      { headers, agent: false },
      async (response) => resolve(`${response.statusCode} ${await text(response)}`),
      trust,
    )
      .on("error", reject)
      .end();
  });
}

test("a standby accepts the certificate that the leader accepts, and lends nobody its own", async () => {
  const kim = await issue("kim", "viewer");
  for (const address of Object.values(await startBoth())) {
    expect(await who(address, kim)).toBe('200 ["kim","kim"]');
    expect(await who(address)).toMatch(/^401 .*Log in/);
  }
});

test("only a process with the leader's identity can forward a certificate", async () => {
  const [kim, namesake] = await Promise.all([issue("kim", "viewer"), issue("services", "viewer")]);
  const authorization = formatForwarded({ certificate: ADMIN });
  for (const address of Object.values(await startBoth()))
    for (const client of [undefined, kim, namesake])
      expect(await who(address, client, { authorization })).toMatch(/^401 /);
  expect(await who((await startBoth("other")).standby, kim)).toMatch(/^401 .*same principal as the leader/);
});

test("a leader of an older release finds no credential in a forwarded request", () => {
  expect(parseAuthorization(formatForwarded({ certificate: ADMIN }))).toBeNull();
});

test("a 401 names what is wrong with the certificate", async () => {
  const otherCa = await createCa("other", Date.now());
  for (const address of Object.values(await startBoth())) {
    expect(await who(address, await issue("kim", "viewer", -YEAR_MS))).toMatch(/^401 .*has expired/);
    expect(await who(address, await issue("kim", "viewer", YEAR_MS))).toMatch(/^401 .*not valid yet/);
    expect(await who(address, await issue("kim", "viewer", 0, otherCa))).toMatch(/^401 .*not from a CA/);
  }
});
