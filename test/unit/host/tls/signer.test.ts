// An agent cannot obtain a certificate that impersonates a master.
import { X509Certificate } from "node:crypto";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { isIP } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { openSigner } from "../../../../src/host/tls/signer.ts";
import { createCa, issueCertificate, type KeyPair, requestCertificate } from "../../../../src/http/ca.ts";

const NOW = Date.now();
const MASTERS = ["m1.example", "fd00::1", "10.0.0.1"];

async function signer(key?: string) {
  const dir = await mkdtemp(join(tmpdir(), "tepui-signer-"));
  onTestFinished(() => rm(dir, { recursive: true }));
  const ca = await createCa("trial", NOW);
  const own = await issueCertificate(
    ca,
    { name: "m1", hosts: ["alias.example", "localhost", "127.0.0.1"] },
    NOW,
  );
  await writeFile(join(dir, "ca.key"), key ?? ca.key);
  const now = { ca: ca.cert };
  const files = {
    current: () => ({
      ca: Buffer.from(now.ca),
      cert: Buffer.from(own.cert),
      key: Buffer.from(own.key),
    }),
  };
  // A fake resolver: both names belong to one machine.
  const addressesOf = async (host: string) => (isIP(host) === 0 ? ["10.0.0.1"] : [host]);
  const opened = await openSigner(join(dir, "ca.key"), files, () => MASTERS, addressesOf);
  const renew = async ({ cert, key: newKey }: KeyPair): Promise<void> => {
    now.ca = cert;
    await writeFile(join(dir, "ca.key"), newKey);
  };
  return { ...opened, renew };
}

test("rejects a master's name or address in any spelling", async () => {
  const { sign } = await signer();
  const { request } = await requestCertificate("a1");
  const names = [
    "m1.example",
    "M1.Example",
    "m1.example.",
    "fd00:0::1",
    "10.0.0.1",
    "::ffff:10.0.0.1",
    "ALIAS.example",
  ];
  for (const name of names) {
    const signed = await sign({ request, name: "agent:a1", hosts: ["a1", name] }, "192.0.2.7");
    expect([name, signed.ok]).toEqual([name, false]);
  }
  const onItsMachine = await sign({ request, name: "agent:a1", hosts: names.slice(0, 3) }, "10.0.0.1");
  expect(onItsMachine.ok).toBe(true);
  const signed = await sign(
    { request, name: "agent:a1", hosts: ["a1", "localhost", "127.0.0.1"] },
    "192.0.2.7",
  );
  expect(signed.ok && new X509Certificate(signed.value).subject).toBe("CN=agent:a1\nOU=agent");
});

test("signs with the new CA after it is renewed", async () => {
  const { sign, authority, renew } = await signer();
  const next = await createCa("next", NOW);
  await renew(next);
  expect(authority()).toBe(next.cert);
  const { request } = await requestCertificate("a1");
  const signed = await sign({ request, name: "agent:a1", hosts: ["a1"] }, "192.0.2.7");
  expect(
    signed.ok && new X509Certificate(signed.value).verify(new X509Certificate(next.cert).publicKey),
  ).toBe(true);
});

test("rejects another CA's key at startup", async () => {
  const other = await createCa("other", NOW);
  await expect(signer(other.key)).rejects.toThrow("is not the key of --tls-ca");
});

test("a renewal gains only the address that it comes from, and loses one that another agent has taken", async () => {
  const { sign } = await signer();
  const { request } = await requestCertificate("a1");
  const subject = { name: "agent:a1", hosts: ["a1", "192.0.2.1", "192.0.2.2"] };
  const { cert: certificate } = await issueCertificate(await createCa("trial", NOW), subject, NOW);
  const hosts = [...subject.hosts, "192.0.2.7", "192.0.2.8", "a2", "10.0.0.1", "localhost"];
  const renew = (address: string) =>
    sign(
      { ...subject, request, hosts, renewal: { certificate, address, otherHosts: ["192.0.2.2"] } },
      "::ffff:192.0.2.7",
    );
  const signed = await renew("192.0.2.7");
  expect(signed.ok && new X509Certificate(signed.value).subjectAltName).toBe(
    "DNS:a1, IP Address:192.0.2.1, IP Address:192.0.2.7, DNS:localhost",
  );
  expect(await renew("192.0.2.8")).toMatchObject({ error: expect.stringContaining("192.0.2.8 came from") });
});
