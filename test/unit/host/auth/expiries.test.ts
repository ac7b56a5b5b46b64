// Warnings about certificate files, tokens and client certificates that expire soon.
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { certificateFiles, watchExpiries } from "../../../../src/host/auth/expiries.ts";
import { createCa, issueCertificate } from "../../../../src/http/ca.ts";
import { asWallMillis } from "../../../../src/kernel/ids.ts";
import { FORMAT_VERSION } from "../../../../src/state/format.ts";
import { credentialExpiries } from "../../../../src/state/health/expiries.ts";
import { Cluster } from "../../state/support/cluster.ts";

const DAY_MS = 86_400_000;
const SILENT = { debug: () => undefined, info: () => undefined, error: () => undefined };

test("logs only the certificate files that expire soon", async () => {
  const dir = await mkdtemp(join(tmpdir(), "tepui-expiries-"));
  onTestFinished(() => rm(dir, { recursive: true }));
  const caKeyPair = await createCa("trial", Date.now());
  const old = await issueCertificate(caKeyPair, { name: "m1", hosts: [] }, Date.now() - 345 * DAY_MS);
  const [cert, ca] = [join(dir, "tls.pem"), join(dir, "ca.pem")];
  await writeFile(cert, old.cert);
  await writeFile(ca, caKeyPair.cert);
  const warned: unknown[] = [];
  const logger = { ...SILENT, warn: (event: string, fields?: object) => void warned.push([event, fields]) };
  const watch = await watchExpiries(certificateFiles({ cert, ca }, "tls"), () => [], logger);
  watch.stop();
  expect(warned).toMatchObject([["expires soon", { what: "--tls-cert", name: cert }]]);
  expect(watch.expiringSoon()).toMatchObject([{ what: "--tls-cert" }]);
});

test("reports long-lived tokens and each principal's newest certificate, unless its agent has left", () => {
  const cluster = new Cluster();
  cluster.do({ kind: "raise-format", format: FORMAT_VERSION });
  const token = (id: string, days: number) =>
    cluster.do({
      kind: "create-token",
      token: { id, principal: "ci", role: null, hash: "00" },
      lifeMs: days * DAY_MS,
    });
  const certificate = (id: string, name: string, days: number) =>
    cluster.do({
      kind: "note-certificate",
      certificate: { id, name, role: "agent", expiresAt: asWallMillis(cluster.now + days * DAY_MS) },
    });
  for (const name of ["renewed", "lone", "short"])
    cluster.register(undefined, [], null, [], null, null, `agent:${name}`);
  token("lasting", 90);
  certificate("retired", "agent:retired", 90);
  certificate("old", "agent:renewed", 90);
  certificate("new", "agent:renewed", 365);
  certificate("lone", "agent:lone", 90);
  cluster.wait(80 * DAY_MS);
  token("login", 20);
  // Some CAs issue one-day certificates, which their holders renew in time.
  certificate("short", "agent:short", 1);
  const found = credentialExpiries(cluster.state, cluster.now, cluster.now);
  expect(found.map(({ what, name }) => `${what} ${name}`)).toEqual([
    "token ci (lasting)",
    "certificate agent:lone",
  ]);
});

test("an expired certificate is removed and forgotten, unless a connected agent has no newer one", () => {
  const cluster = new Cluster();
  cluster.do({ kind: "raise-format", format: FORMAT_VERSION });
  const note = (id: string, name: string, role: string) =>
    cluster.do({
      kind: "note-certificate",
      certificate: { id, name, role, expiresAt: asWallMillis(cluster.now + 365 * DAY_MS) },
    });
  const warned = () => credentialExpiries(cluster.state, cluster.now, cluster.now).map(({ name }) => name);
  const kept = () => [...cluster.state.certificates.keys()];
  cluster.register(undefined, [], null, [], null, null, "agent:a1");
  note("forgotten", "agent:a1", "agent");
  note("departed", "kim", "admin");
  cluster.wait(364 * DAY_MS);
  expect(warned()).toEqual(["agent:a1", "kim"]);
  cluster.wait(3 * DAY_MS);
  expect(warned()).toEqual(["agent:a1"]);
  note("lee", "lee", "admin");
  expect([warned(), kept()]).toEqual([["agent:a1"], ["forgotten", "lee"]]);
  note("renewed", "agent:a1", "agent");
  note("ada", "ada", "admin");
  expect([warned(), kept()]).toEqual([[], ["lee", "renewed", "ada"]]);
});
