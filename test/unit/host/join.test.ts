// Joining with a work directory that has a certificate from an earlier join.
import { X509Certificate } from "node:crypto";
import { mkdir, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { createAuthority, issue, type KeyPair, signRequest } from "../../../src/host/tls/authority.ts";
import { invitationText } from "../../../src/host/tls/invitation.ts";
import { digestOf, joinFrom } from "../../../src/host/tls/join.ts";

const NOW = Date.now();
const YEARS_MS = 2 * 365 * 86_400_000;
const SELF = { name: "agent:a1", role: "agent", hosts: ["localhost"] };

/** A fake master that signs every request. */
async function mastersPort(authority: KeyPair): Promise<number> {
  const own = await issue(authority, { name: "m1", hosts: ["127.0.0.1"] }, NOW);
  const server = createServer({ cert: own.cert, key: own.key }, async (request, response) => {
    const body = Buffer.concat(await request.toArray()).toString("utf8");
    if (request.method === "GET") response.end(authority.cert);
    else {
      const { request: wanted, name } = JSON.parse(body);
      response.end(await signRequest(authority, wanted, { ...SELF, name: `agent:${name}` }, NOW));
    }
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  onTestFinished(() => {
    server.closeAllConnections();
    server.close();
  });
  return (server.address() as AddressInfo).port;
}

test("replaces an unusable certificate and keeps a valid one", async () => {
  const [authority, other] = await Promise.all(["this", "other"].map((name) => createAuthority(name, NOW)));
  if (authority === undefined || other === undefined) throw new Error("two were made");
  const port = await mastersPort(authority);
  const [good, foreign, expired] = await Promise.all([
    issue(authority, SELF, NOW),
    issue(other, SELF, NOW),
    issue(authority, SELF, NOW - YEARS_MS),
  ]);
  const left = {
    good: { ...good, ca: authority.cert },
    expired: { ...expired, ca: authority.cert },
    "of another cluster": { ...foreign, ca: other.cert },
    "without its key": { cert: good.cert, key: expired.key, ca: authority.cert },
  };
  const invitation = invitationText({
    masters: [`127.0.0.1:${port}`],
    authority: digestOf(authority.cert),
    token: "t",
  });
  for (const [what, { cert, key, ca }] of Object.entries(left)) {
    const folder = await mkdtemp(join(tmpdir(), "tepui-join-"));
    onTestFinished(() => rm(folder, { recursive: true }));
    await mkdir(join(folder, "tls"));
    for (const [name, text] of Object.entries({ "cert.pem": cert, "key.pem": key, "ca.pem": ca }))
      await writeFile(join(folder, "tls", name), text);
    const { tls } = await joinFrom(folder, invitation, { hostname: "a1", ip: "127.0.0.1" });
    const now = new X509Certificate(await readFile(tls.cert));
    const isValid =
      now.verify(new X509Certificate(authority.cert).publicKey) && Date.parse(now.validTo) > NOW;
    expect([what, isValid, now.raw.equals(new X509Certificate(cert).raw)]).toEqual([
      what,
      true,
      what === "good",
    ]);
  }
});

test("requests a new certificate only for a new invitation, since the old one may be revoked", async () => {
  const authority = await createAuthority("this", NOW);
  const port = await mastersPort(authority);
  const folder = await mkdtemp(join(tmpdir(), "tepui-join-"));
  onTestFinished(() => rm(folder, { recursive: true }));
  const certificateBy = async (token: string, at = port, hostname = "a1"): Promise<string> => {
    const masters = [`127.0.0.1:${at}`];
    const invitation = invitationText({ masters, authority: digestOf(authority.cert), token });
    const { tls } = await joinFrom(folder, invitation, { hostname, ip: "127.0.0.1" });
    return await readFile(tls.cert, "utf8");
  };
  const first = await certificateBy("first");
  expect(await certificateBy("first")).toBe(first);
  const second = await certificateBy("second");
  expect(second).not.toBe(first);
  // The server belongs to another cluster, so the agent keeps its certificate.
  const stranger = await mastersPort(await createAuthority("other", NOW));
  expect(await certificateBy("third", stranger)).toBe(second);
  // The invitation is retried, and the agent keeps its name although its host name has changed.
  const third = await certificateBy("third", port, "renamed");
  expect(third).not.toBe(second);
  expect(new X509Certificate(third).subject).toContain("CN=agent:a1");
});
