// Joining with a work directory that has a certificate from an earlier join.
import { X509Certificate } from "node:crypto";
import { mkdir, mkdtemp, readFile, rm, stat, writeFile } from "node:fs/promises";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { certificateDigest } from "../../../../src/host/tls/certificates.ts";
import { formatInvitation } from "../../../../src/host/tls/invitation.ts";
import { joinWithInvitation } from "../../../../src/host/tls/join.ts";
import { createCa, issueCertificate, type KeyPair, signRequest } from "../../../../src/http/ca.ts";

const NOW = Date.now();
const YEARS_MS = 2 * 365 * 86_400_000;
const SELF = { name: "agent:a1", role: "agent", hosts: ["localhost"] };

/** A fake master that signs every request. */
async function startFakeMaster(ca: KeyPair, bundle = ca.cert): Promise<number> {
  const own = await issueCertificate(ca, { name: "m1", hosts: ["127.0.0.1"] }, NOW);
  const server = createServer({ cert: own.cert, key: own.key }, async (request, response) => {
    const body = Buffer.concat(await request.toArray()).toString("utf8");
    if (request.method === "GET") response.end(bundle);
    else {
      const { request: csr, name } = JSON.parse(body);
      response.end(await signRequest(ca, csr, { ...SELF, name: `agent:${name}` }, NOW));
    }
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  onTestFinished(() => {
    server.closeAllConnections();
    server.close();
  });
  return (server.address() as AddressInfo).port;
}

test("under the umask 077, tasks' users can pass through a new work directory, but cannot read the key", async () => {
  const ca = await createCa("this", NOW);
  const masters = [`127.0.0.1:${await startFakeMaster(ca)}`];
  const invitation = formatInvitation({ masters, authority: certificateDigest(ca.cert), token: "t" });
  const dir = await mkdtemp(join(tmpdir(), "tepui-join-"));
  onTestFinished(() => rm(dir, { recursive: true }));
  const umask = process.umask(0o077);
  onTestFinished(() => void process.umask(umask));
  const work = join(dir, "tepui/agent");
  const { tls } = await joinWithInvitation(work, invitation, { hostname: "a1", ip: "127.0.0.1" });
  const stats = await Promise.all([dir, join(dir, "tepui"), work, tls.key].map((path) => stat(path)));
  expect(stats.map(({ mode }) => mode & 0o777)).toEqual([0o700, 0o711, 0o711, 0o600]);
});

test("replaces an unusable certificate and keeps a valid one", async () => {
  const [clusterCa, other] = await Promise.all(["this", "other"].map((name) => createCa(name, NOW)));
  if (clusterCa === undefined || other === undefined) throw new Error("expected two CAs");
  const port = await startFakeMaster(clusterCa);
  const [good, foreign, expired] = await Promise.all([
    issueCertificate(clusterCa, SELF, NOW),
    issueCertificate(other, SELF, NOW),
    issueCertificate(clusterCa, SELF, NOW - YEARS_MS),
  ]);
  const existingFiles = {
    good: { ...good, ca: clusterCa.cert },
    expired: { ...expired, ca: clusterCa.cert },
    "of another cluster": { ...foreign, ca: other.cert },
    "without its key": { cert: good.cert, key: expired.key, ca: clusterCa.cert },
  };
  const invitation = formatInvitation({
    masters: [`127.0.0.1:${port}`],
    authority: certificateDigest(clusterCa.cert),
    token: "t",
  });
  for (const [caseName, { cert, key, ca }] of Object.entries(existingFiles)) {
    const dir = await mkdtemp(join(tmpdir(), "tepui-join-"));
    onTestFinished(() => rm(dir, { recursive: true }));
    await mkdir(join(dir, "tls"));
    for (const [name, text] of Object.entries({ "cert.pem": cert, "key.pem": key, "ca.pem": ca }))
      await writeFile(join(dir, "tls", name), text);
    const { tls } = await joinWithInvitation(dir, invitation, { hostname: "a1", ip: "127.0.0.1" });
    const now = new X509Certificate(await readFile(tls.cert));
    const isValid =
      now.verify(new X509Certificate(clusterCa.cert).publicKey) && Date.parse(now.validTo) > NOW;
    expect([caseName, isValid, now.raw.equals(new X509Certificate(cert).raw)]).toEqual([
      caseName,
      true,
      caseName === "good",
    ]);
  }
});

test("requests a new certificate only for a new invitation, since the old one may be revoked", async () => {
  const ca = await createCa("this", NOW);
  const port = await startFakeMaster(ca);
  const dir = await mkdtemp(join(tmpdir(), "tepui-join-"));
  onTestFinished(() => rm(dir, { recursive: true }));
  const joinWithToken = async (token: string, at = port, hostname = "a1"): Promise<string> => {
    const masters = [`127.0.0.1:${at}`];
    const invitation = formatInvitation({ masters, authority: certificateDigest(ca.cert), token });
    const { tls } = await joinWithInvitation(dir, invitation, { hostname, ip: "127.0.0.1" });
    return await readFile(tls.cert, "utf8");
  };
  const first = await joinWithToken("first");
  expect(await joinWithToken("first")).toBe(first);
  const second = await joinWithToken("second");
  expect(second).not.toBe(first);
  // The server belongs to another cluster, so the agent keeps its certificate.
  const foreignPort = await startFakeMaster(await createCa("other", NOW));
  expect(await joinWithToken("third", foreignPort)).toBe(second);
  // The invitation is retried, and the agent keeps its name although its host name has changed.
  const third = await joinWithToken("third", port, "renamed");
  expect(third).not.toBe(second);
  expect(new X509Certificate(third).subject).toContain("CN=agent:a1");
});

test("an invitation vouches only for its own CA, not for others in an unverified response", async () => {
  const [ca, other] = [await createCa("this", NOW), await createCa("other", NOW)];
  const port = await startFakeMaster(other, ca.cert + other.cert);
  const dir = await mkdtemp(join(tmpdir(), "tepui-join-"));
  onTestFinished(() => rm(dir, { recursive: true }));
  const invitation = formatInvitation({
    masters: [`127.0.0.1:${port}`],
    authority: certificateDigest(ca.cert),
    token: "t",
  });
  await expect(joinWithInvitation(dir, invitation, { hostname: "a1", ip: "127.0.0.1" })).rejects.toThrow(
    "unable to verify",
  );
});
