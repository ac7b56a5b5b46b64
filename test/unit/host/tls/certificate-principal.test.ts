// The principal of a client certificate.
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
