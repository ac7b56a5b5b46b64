// Agents send nothing, not even credentials, to a master with a revoked certificate.

import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { expect, test } from "vitest";
import { certificateId } from "../../../../src/contract/auth/certificate-info.ts";
import { createUpgradeDialer } from "../../../../src/host/net/upgrade-dialer.ts";
import { createCa, issueCertificate } from "../../../../src/http/ca.ts";

test("an agent disconnects from a master whose certificate is revoked", async () => {
  const ca = await createCa("trial", Date.now());
  const { cert, key } = await issueCertificate(ca, { name: "m1", hosts: ["127.0.0.1"] }, Date.now());
  const received: (string | undefined)[] = [];
  const server = createServer({ cert, key }, ({ headers }, response) => {
    received.push(headers.authorization);
    response.writeHead(403).end();
  });
  server.on("upgrade", ({ headers }, socket) => {
    received.push(headers.authorization);
    socket.end("HTTP/1.1 403 Forbidden\r\n\r\n");
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as AddressInfo;
  const files = Object.fromEntries(
    Object.entries({ cert, key, ca: ca.cert }).map(([name, pem]) => [name, Buffer.from(pem)]),
  ) as Record<"cert" | "key" | "ca", Buffer>;
  const revoked = new Set<string>();
  const closeReason = () =>
    new Promise<string>((resolve) => {
      const options = {
        authorization: () => "Basic secret",
        tls: { current: () => files },
        isRevoked: (id: string) => revoked.has(id),
      };
      const handler = { onOpen: () => undefined, onFrame: () => undefined, onClose: resolve };
      createUpgradeDialer(options).dial(`127.0.0.1:${port}`, handler as never);
    });
  expect(await closeReason()).toContain("may not register");
  revoked.add(certificateId(new X509Certificate(cert)));
  expect(await closeReason()).toContain("is revoked");
  expect(received).toEqual(["Basic secret"]);
  server.close();
  server.closeAllConnections();
});
