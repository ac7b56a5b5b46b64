import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { connect } from "node:net";
import { text } from "node:stream/consumers";
import { connect as connectTls } from "node:tls";
import { expect, test, vi } from "vitest";
import { ACCESS_CACHE_MS, REVOCATION_CHECK_MS } from "../../../../../src/contract/auth/limits.ts";
import { DOCKER_ROUTES } from "../../../../../src/frameworks/docker/hosting/certificate-route.ts";
import type { CertificateIssuer } from "../../../../../src/frameworks/docker/hosting/issuer.ts";
import { DOCKER_LEADER_WAIT_MS_MAX } from "../../../../../src/frameworks/docker/hosting/limits.ts";
import type { ApiRequest } from "../../../../../src/frameworks/shared/api/request.ts";
import { createCa, issueCertificate } from "../../../../../src/http/ca.ts";
import { call, createCluster, readResponse, requestText } from "./harness.ts";

const KIM = { authorization: "kim" };

function refusal(status: number, part: string) {
  return { status, body: { message: expect.stringContaining(part) } };
}

test("a certificate gives its holder the rights of the credential in one namespace", async () => {
  const { certificateFor, policies } = await createCluster();
  const [kim, val] = [await certificateFor(KIM), await certificateFor({ authorization: "val" })];
  expect([kim.issued.isReadOnly, val.issued.isReadOnly]).toEqual([false, true]);
  expect((await call(kim.open(), "POST /things/a")).body).toMatchObject({
    namespace: "shop",
    principal: "kim",
    isRedacted: false,
    address: "127.0.0.1",
  });
  expect((await call(val.open(), "GET /things/a")).body).toMatchObject({
    principal: "val",
    isRedacted: true,
  });
  expect(await call(val.open(), "POST /things/a")).toMatchObject({ status: 403 });
  for (const namespace of ["bank", ""])
    await expect(certificateFor(KIM, namespace)).rejects.toMatchObject({ status: 403 });
  policies.delete("shop");
  expect(await call(kim.open(), "GET /things/a")).toEqual(refusal(403, "Namespace 'shop' does not exist"));
});

test("a client certificate hides the credential, cannot act as a server, and its CA is a secret", async () => {
  const { certificateFor, members, store } = await createCluster();
  members.set("Bearer tepui_secret", "developer");
  const { issued } = await certificateFor({ authorization: "Bearer tepui_secret" });
  const { subjectAltName = "", keyUsage } = new X509Certificate(issued.certificate);
  expect(Buffer.from(subjectAltName.split(":")[2] ?? "", "base64url").includes("tepui_secret")).toBe(false);
  expect(keyUsage).toEqual(["1.3.6.1.5.5.7.3.2"]);
  expect((await store.list()).entries).toMatchObject([{ key: "pki", secret: true }]);
});

test("revoking the credential ends access and closes open streams", async () => {
  const { certificateFor, members, clock } = await createCluster();
  const { open } = await certificateFor(KIM);
  const stream = open();
  stream.write(requestText("POST /exec/a/start"));
  await once(stream, "readable");
  members.delete("kim");
  clock.advance(ACCESS_CACHE_MS + REVOCATION_CHECK_MS);
  expect(await text(stream)).toMatch(/\{\}$/);
  expect(await call(open(), "GET /things/a")).toEqual(refusal(403, "no longer valid"));
});

test("a stream ends when the masters can no longer confirm its client", async () => {
  const { certificateFor, members, clock } = await createCluster();
  const { open } = await certificateFor(KIM);
  const stream = open();
  stream.write(requestText("POST /exec/a/start"));
  await once(stream, "readable");
  members.clear();
  for (let ms = 0; ms < 20_000; ms += REVOCATION_CHECK_MS) {
    clock.advance(REVOCATION_CHECK_MS);
    await new Promise(setImmediate);
  }
  expect(await text(stream)).toMatch(/\{\}$/);
  expect(await call(open(), "GET /things/a")).toEqual(refusal(503, "no leader"));
});

test("a certificate expires with the cluster certificate for which it stands", async () => {
  const { certificateFor, clock } = await createCluster();
  const expiresAt = clock.wallMs() + 60_000;
  const { open, issued } = await certificateFor({
    certificate: { name: "kim", role: "member", id: "1", expiresAt },
  });
  expect(issued.expiresAt).toBe(new Date(expiresAt).toISOString());
  // TLS uses the real clock, and a failed handshake would hide the response.
  expect(Date.parse(new X509Certificate(issued.certificate).validTo)).toBeGreaterThan(expiresAt + 86_400_000);
  expect(await call(open(), "GET /things/a")).toMatchObject({ status: 200 });
  clock.advance(60_001);
  expect(await call(open(), "GET /things/a")).toEqual(refusal(403, "has expired"));
});

test("the ports serve neither plain HTTP nor a client without a certificate of their CA", async () => {
  const { certificateFor, leader } = await createCluster();
  const { ca } = (await certificateFor(KIM)).files;
  const subject = { name: "tepui-services", role: "services", hosts: [] };
  const foreign = await issueCertificate(await createCa("tepui-docker", Date.now()), subject, Date.now());
  const request = requestText("GET /things/json", "", ["Connection: close"]);
  for (const port of [leader.port, leader.servicesPort])
    for (const files of [{}, foreign]) {
      const socket = connectTls({ ...files, ca, host: "127.0.0.1", port, servername: "docker.tepui" });
      socket.write(`{"grant":null,"address":null}\n${request}`);
      expect(await text(socket).catch(() => "")).toBe("");
    }
  const plain = (port: number) => {
    const socket = connect(port, "127.0.0.1");
    socket.write(request);
    return readResponse(socket);
  };
  expect(await plain(leader.port)).toMatchObject({
    status: 400,
    body: expect.stringContaining("tepui docker context"),
  });
  expect(await plain(leader.servicesPort)).toMatchObject({ status: 200, body: "services" });
});

test("a standby passes on its client's identity, which a client cannot claim itself", async () => {
  const { certificateFor, leader, startProcess } = await createCluster();
  const standby = await startProcess("standby", `127.0.0.1:${leader.servicesPort}`);
  const { open } = await certificateFor({ authorization: "val" });
  expect((await call(open(standby.port), "GET /things/a")).body).toMatchObject({
    principal: "val",
    namespace: "shop",
  });
  expect(await call(open(standby.port), "POST /things/a")).toMatchObject({ status: 403 });
  expect((await call(standby.local(), "GET /things/a")).body).toMatchObject({
    principal: null,
    address: "127.0.0.1",
  });
  const claim = open();
  claim.write(`{"grant":null,"address":null}\n${requestText("POST /things/a")}`);
  expect(await readResponse(claim)).toMatchObject({ status: 400 });
});

test("the services API names the missing setting, and validates certificate requests", async () => {
  const { leader } = await createCluster();
  const post = async (docker: CertificateIssuer | undefined, body: unknown) => {
    const request = { body: Buffer.from(JSON.stringify(body)), credential: KIM } as unknown as ApiRequest;
    const { status, content } = await DOCKER_ROUTES[0].handle({ docker }, request);
    return { status, body: content?.kind === "json" ? content.value : undefined };
  };
  expect(await post(undefined, {})).toEqual(refusal(501, '"docker-port": 2376'));
  for (const body of [[], { request: 1 }, { request: "text", namespace: " Shop" }])
    expect(await post(leader.api, body)).toEqual(refusal(422, "certificate signing request"));
  expect(await post(leader.api, { request: "", role: "admin" })).toEqual(refusal(422, "Unknown field role"));
});

test("a connection waits for a leader, and then gets the reason", async () => {
  const { leader, clock } = await createCluster();
  leader.term.abort();
  const response = call(leader.local(), "GET /things/a");
  await vi.waitUntil(() => clock.pending > 0, { interval: 5 });
  clock.advance(DOCKER_LEADER_WAIT_MS_MAX);
  expect(await response).toEqual(refusal(503, "no leader"));
});
