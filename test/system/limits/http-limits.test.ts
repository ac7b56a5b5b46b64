// The HTTP limits of docs/reference/limits.md hold on every port, with and without TLS. The cases run concurrently: each waits for a 408.
// Guards: nothing.
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { connect, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect as connectTls } from "node:tls";
import { afterAll, beforeAll, expect, test } from "vitest";
import { findLimit } from "../../../scripts/limits.ts";
import { REQUEST_HEAD_BYTES_MAX } from "../../../src/contract/limits.ts";
import { createCa, issueCertificate } from "../../../src/http/ca.ts";
import { eventually, freePorts } from "../../support/cluster.ts";
import { type RunningCommand, startTepui } from "../../support/tepui.ts";

const HOST = "127.0.0.1";
const PORTS = [
  { name: "master", offset: 0, path: "/api/v1", body: ["api", "REQUEST_BODY_BYTES_MAX"] },
  { name: "agent", offset: 1, path: "/api/v1/executor", body: ["agents", "REQUEST_BYTES_MAX"] },
  {
    name: "services",
    offset: 5,
    path: "/v2/apps",
    body: ["frameworks/shared/api", "SERVICES_BODY_BYTES_MAX"],
  },
  { name: "DNS", offset: 4, path: "/v1/version", body: ["dns", "DNS_HTTP_BODY_BYTES_MAX"] },
] as const;
const CASES = PORTS.flatMap((port) =>
  (port.name === "DNS" ? [false] : [false, true]).map((tls) => ({ ...port, tls })),
);

let directory: string;
let base: number;
let ca: string;
const running: RunningCommand[] = [];

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "tepui-http-limits-"));
  base = await freePorts();
  const authority = await createCa("test", Date.now());
  ca = authority.cert;
  const files = { ca, ...(await issueCertificate(authority, { name: "m1", hosts: [HOST] }, Date.now())) };
  const flags = ["--listen", HOST, "--tls-optional"];
  for (const name of ["ca", "cert", "key"] as const) {
    await writeFile(join(directory, name), files[name]);
    flags.push(`--tls-${name}`, join(directory, name));
  }
  const master = `${HOST}:${base}`;
  const dns = ["--dns-port", `${base + 3}`, "--dns-http-port", `${base + 4}`, "--dns-forwarders", "none"];
  for (const args of [
    ["master", "--member", `m1=${HOST}:${base + 2},${master}`, "--data-dir", join(directory, "m1"), ...dns],
    [
      "agent",
      "--master",
      master,
      "--port",
      `${base + 1}`,
      "--runtime",
      "process",
      "--work-dir",
      join(directory, "a1"),
    ],
    ["services", "--master", master, "--port", `${base + 5}`],
  ])
    running.push(startTepui([...args, ...flags]));
  const isUp = async (offset: number, path: string) =>
    (await fetch(`http://${HOST}:${base + offset}${path}`)).ok;
  await eventually(
    "all ports",
    async () =>
      (await isUp(0, "/state")) &&
      (await isUp(1, "/version")) &&
      (await isUp(4, "/v1/version")) &&
      isUp(5, "/ping"),
    90_000,
  );
});

afterAll(async () => {
  for (const { child } of running) child.kill("SIGTERM");
  await Promise.all(running.map(({ ended }) => ended));
  await rm(directory, { recursive: true, force: true });
});

/** The response, up to the limit's name or the end of the connection. */
async function responseTo(socket: Socket, request: string): Promise<string> {
  let text = "";
  socket.setEncoding("utf8").write(request);
  for await (const piece of socket) {
    text += piece;
    if (/\([A-Z_]+\)/.test(text)) break;
  }
  return text;
}

async function checkPort({ offset, path, body, tls }: (typeof CASES)[number]): Promise<void> {
  const address = { host: HOST, port: base + offset };
  const send = (text: string, localAddress = HOST) => {
    const options = { ...address, localAddress, ca };
    return responseTo(tls ? connectTls(options) : connect(options), text);
  };
  const head = `POST ${path} HTTP/1.1\r\nHost: ${HOST}\r\nContent-Type: application/json\r\n`;
  const filled = (bytes: number) =>
    `GET /ping HTTP/1.1\r\nHost: ${HOST}\r\nConnection: close\r\nX-Fill: ${"x".repeat(bytes)}\r\n\r\n`;
  // From another address, because a client of the executor API may keep a second connection unused.
  const unused = Promise.all([send("", "127.0.0.2"), send(head, "127.0.0.2")]);
  const late = Promise.all([
    send(`GET /ping HTTP/1.1\r\nHost: ${HOST}\r\n\r\n${head}`),
    send(`${head}Content-Length: 9\r\n\r\n{`),
  ]);

  expect(await send(filled(REQUEST_HEAD_BYTES_MAX - 200))).toMatch(/^HTTP\/1.1 (200|404)/);
  expect(await send(filled(REQUEST_HEAD_BYTES_MAX))).toMatch(/^HTTP\/1.1 431 .*\(REQUEST_HEAD_BYTES_MAX\)/s);
  const tooLarge = await send(`${head}Content-Length: ${(await findLimit(body[0], body[1])) + 1}\r\n\r\n{`);
  expect(tooLarge).toMatch(new RegExp(`^HTTP/1.1 413 .*\\(${body[1]}\\)`, "s"));
  const [silent, unfinished] = await unused;
  // Before its first byte, a port that may have TLS does not know the connection's protocol.
  expect(silent).toMatch(/^$|^HTTP\/1.1 408 /);
  // Both limits expire at the same moment.
  expect(unfinished).toMatch(/^HTTP\/1.1 408 .* 30 s .*\((FIRST_REQUEST|REQUEST_HEAD)_TIMEOUT_MS\)/s);
  for (const response of await late)
    expect(response).toMatch(
      /HTTP\/1.1 408 .* 30 s for the headers \(REQUEST_HEAD_TIMEOUT_MS\).* 60 s for the whole request \(REQUEST_TIMEOUT_MS\)/s,
    );
}

test("431, 413 and 408 on masters, agents, services and the DNS HTTP API", async () => {
  const check = (port: (typeof CASES)[number]) =>
    checkPort(port).then(
      () => [],
      (error) => [`${port.name}, TLS ${port.tls}: ${error}`],
    );
  expect((await Promise.all(CASES.map(check))).flat()).toEqual([]);
});
