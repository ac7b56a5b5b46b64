// The principal of a client certificate.
import { execFileSync } from "node:child_process";
import { X509Certificate } from "node:crypto";
import { expect, test } from "vitest";
import { requestCredential } from "../../../../src/contract/auth/request-credential.ts";
import { createCa, issueCertificate } from "../../../../src/http/ca.ts";

test("uses the common name as the principal, even if it contains a comma", async () => {
  const ca = await createCa("trial", Date.now());
  for (const name of ["kim", "Smith, Kim", "a+b", "kim\nOU=admin"]) {
    const { cert } = await issueCertificate(ca, { name, role: "viewer", hosts: [] }, Date.now());
    const certificate = new X509Certificate(cert);
    const socket = { encrypted: true, authorized: true, getPeerX509Certificate: () => certificate };
    const credential = requestCredential({ headers: {}, socket } as never);
    expect(credential).toMatchObject({ kind: "certificate", name, role: "viewer" });
  }
});

test("TLS still works in a process that reads a certificate's identity first", async () => {
  const module = new URL("../../../../src/contract/auth/certificate-info.ts", import.meta.url);
  const script = `import { X509Certificate } from "node:crypto";
    (await import("${module}")).certificateInfo(new X509Certificate(process.env.CERT));
    (await import("node:tls")).createSecureContext();`;
  const env = { CERT: (await createCa("trial", Date.now())).cert };
  expect(() => execFileSync(process.execPath, ["--input-type=module", "-e", script], { env })).not.toThrow();
});
