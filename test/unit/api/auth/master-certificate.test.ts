// The two endpoints that masters call on each other skip the gate's authentication and check the certificate themselves.

import { X509Certificate } from "node:crypto";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { ALLOW_ALL_GATE } from "../../../../src/api/auth/gate.ts";
import { fetchDiskPressure } from "../../../../src/api/health/master-disks.ts";
import { sendUpstream } from "../../../../src/api/proxy/relay.ts";
import { certificateId } from "../../../../src/contract/auth/certificate-info.ts";
import { readTlsFiles, type TlsFiles } from "../../../../src/host/tls/files.ts";
import { createTlsPort } from "../../../../src/host/tls/port.ts";
import type { Trust } from "../../../../src/http/client.ts";
import { assertDefined } from "../../../../src/kernel/assert.ts";
import { silentLogger } from "../../../../src/kernel/ports.ts";
import { createCertificateAuthority, staticTlsFiles } from "../../../support/certificates.ts";
import { sendRequest } from "../support/client.ts";
import { startApi } from "../support/fixture.ts";

const disk = () => ({ sizeBytes: 100, freeBytes: 1, pressure: "low" }) as const;

test("a secured master serves its disk pressure and forwarded usage only to masters", async () => {
  const dir = await mkdtemp(join(tmpdir(), "tepui-master-certificate-"));
  onTestFinished(() => rm(dir, { recursive: true }));
  const [ours, theirs] = await Promise.all([
    createCertificateAuthority(dir, "ours"),
    createCertificateAuthority(dir, "theirs"),
  ]);
  const issue = async (name: string, authority = ours): Promise<TlsFiles> =>
    await readTlsFiles(await authority.issue(name), null, Date.now());
  const m1 = await issue("m1");
  const tls = createTlsPort({ files: staticTlsFiles(m1), logger: silentLogger });
  const gate = { ...ALLOW_ALL_GATE, isSecured: true };
  const { port, master } = await startApi({ requestBodyBytesMax: 100 }, undefined, { gate, tls, disk });
  const address = `127.0.0.1:${port}`;
  const trust: Trust = { ca: m1.ca, checkServerIdentity: () => undefined };
  async function statuses(files: TlsFiles | null, body = '{"name":"kim"}'): Promise<unknown[]> {
    const upstream = {
      name: "m1",
      address,
      trust: { ...trust, ...(files && { cert: files.cert, key: files.key }) },
    };
    const requests = [
      { method: "GET", path: "/tepui/v1/disk-pressure", body: "", headers: {} },
      { method: "POST", path: "/tepui/v1/forwarded-usage", body, headers: {} },
    ];
    const { signal } = new AbortController();
    const responses = await Promise.all(requests.map((each) => sendUpstream(upstream, each, signal)));
    return responses.map((each) => ("body" in each ? each.body : each.resume().statusCode));
  }

  expect(await statuses(m1)).toEqual([200, 200]);
  expect(await statuses(m1, "null")).toEqual([200, 400]);
  expect(await statuses(m1, JSON.stringify({ name: "k".repeat(100) }))).toEqual([200, 413]);
  const others = [null, await issue("m9"), await issue("m1/OU=admin"), await issue("m1", theirs)];
  for (const files of others) expect(await statuses(files)).toEqual([403, 403]);

  const context = { master, disk: () => null, trust: () => trust, ownCertificate: () => m1 };
  const follower = { ...assertDefined(master.members()[1], "m2"), apiAddress: address };
  expect(await fetchDiskPressure(context, follower)).toBe("low");

  Object.assign(master.state(), {
    revokedCertificates: new Map([[certificateId(new X509Certificate(m1.cert)), {}]]),
  });
  expect(await statuses(m1)).toEqual([403, 403]);
});

test("a master without authentication serves its disk pressure to every client", async () => {
  const { port } = await startApi({}, undefined, { disk });
  expect((await sendRequest(port, { path: "/tepui/v1/disk-pressure" })).text).toBe("low");
});
