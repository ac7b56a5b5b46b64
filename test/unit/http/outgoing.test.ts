// The outgoing HTTP client: proxy selection, the trust store, and proxies that misbehave.
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { createServer, request, type Server } from "node:http";
import { createServer as createTlsServer } from "node:https";
import { type AddressInfo, connect, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { afterAll, expect, onTestFinished, test } from "vitest";
import { createCa, issueCertificate } from "../../../src/http/ca.ts";
import { asFreshSocket } from "../../../src/http/connections/fresh-socket.ts";
import { OutgoingClient, type OutgoingRequest } from "../../../src/http/outgoing/client.ts";
import { proxyFor } from "../../../src/http/outgoing/proxy.ts";

const dir = await mkdtemp(join(tmpdir(), "tepui-outgoing-"));
afterAll(() => rm(dir, { recursive: true }));
const ca = await createCa("corporate", Date.now());
const caFile = join(dir, "ca.pem");
await writeFile(caFile, `\uFEFFSubject: corporate\n${ca.cert}`.replaceAll("\n", "\r\n"));
const certificateFor = (host: string) => issueCertificate(ca, { name: "server", hosts: [host] }, Date.now());

async function listen(server: Server): Promise<number> {
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close().closeAllConnections());
  return (server.address() as AddressInfo).port;
}

async function get(
  env: NodeJS.ProcessEnv,
  url: string,
  options: Partial<OutgoingRequest> = {},
): Promise<string> {
  return await text(
    await new OutgoingClient(env).request(new URL(url), { method: "GET", headers: {}, ...options }),
  );
}

test.each([
  ["", "https://example.com", true],
  ["", "http://localhost:5000", false],
  ["", "http://127.8.0.1", false],
  ["", "http://[::1]", false],
  ["*", "https://example.com", false],
  ["a.test, Example.COM", "https://www.example.com.", false],
  ["example.com", "https://badexample.com", true],
  [".example.com", "https://example.com", false],
  ["*.example.com other", "https://a.b.example.com", false],
  ["example.com:443", "https://example.com", false],
  ["example.com:443", "http://example.com", true],
  ["10.0.0.0/8", "https://10.1.2.3:5000", false],
  ["10.0.0.0/8,10.0.0.0/99,2.3,::/0", "https://11.1.2.3", true],
  ["10.1.2.3:5000", "https://10.1.2.3:5000", false],
  ["fd00::/8", "https://[fd12::1]", false],
  ["fd00:0::1", "https://[fd00::1]", false],
  ["[fd00::1]:5000", "https://[fd00::1]", true],
])("NO_PROXY=%s: %s is proxied: %s", (NO_PROXY, url, isProxied) => {
  expect(proxyFor(new URL(url), { HTTP_PROXY: "p:1", HTTPS_PROXY: "p:1", NO_PROXY }) !== null).toBe(
    isProxied,
  );
});

test.each([
  [{ HTTPS_PROXY: " proxy:3128\r" }, "http://proxy:3128/", ""],
  [{ HTTPS_PROXY: "upper:1", https_proxy: "HTTPS://lower:1" }, "https://lower:1/", ""],
  [{ HTTPS_PROXY: "http://CORP%5Cme:p%40ss@proxy:1", https_proxy: "" }, "http://proxy:1/", "CORP\\me:p@ss"],
  [{ HTTPS_PROXY: "me:12/#@%zz@proxy:1" }, "http://proxy:1/", "me:12/#@%zz"],
  [{ HTTP_PROXY: "proxy:1" }, undefined, ""],
])("parses %o", (env, href, credentials) => {
  const proxy = proxyFor(new URL("https://example.test"), env);
  expect([proxy?.url.href, atob(proxy?.headers["Proxy-Authorization"]?.slice(6) ?? "")]).toEqual([
    href,
    credentials,
  ]);
});

test.each([
  [
    "socks5://me:secret@proxy:1",
    /^HTTPS_PROXY has the unsupported scheme "socks5"; use an http or https proxy$/,
  ],
  ["me:secret@proxy:port", /^HTTPS_PROXY is not a valid URL; expected \S+$/],
])("rejects HTTPS_PROXY=%s", async (HTTPS_PROXY, message) => {
  await expect(get({ HTTPS_PROXY }, "https://example.test")).rejects.toThrow(message);
});

test("selects the proxy for each redirect, and sends its credentials only to the proxy", async () => {
  const direct = await listen(createServer(({ headers }, response) => response.end(JSON.stringify(headers))));
  const seen: unknown[] = [];
  const proxy = await listen(
    createServer(({ url, headers }, response) => {
      seen.push(url, headers.host, headers["proxy-authorization"], headers.authorization);
      response.writeHead(302, { location: `http://127.0.0.1:${direct}/` }).end();
    }),
  );
  const headers = await get({ http_proxy: `a:b@127.0.0.1:${proxy}` }, "http://c:d@example.test/x?y", {
    redirectsMax: 1,
  });
  expect(seen).toEqual([
    "http://example.test/x?y",
    "example.test",
    `Basic ${btoa("a:b")}`,
    `Basic ${btoa("c:d")}`,
  ]);
  expect(headers).toMatch(/^(?!.*authorization).*"user-agent":"tepui"/);
});

test.each([{ SSL_CERT_FILE: caFile }, { SSL_CERT_DIR: `/none:${dir}` }, { NODE_EXTRA_CA_CERTS: caFile }])(
  "trusts the CA in %o",
  async (env) => {
    const port = await listen(
      createTlsServer(await certificateFor("127.0.0.1"), (_, response) => response.end("ok")),
    );
    expect(await get(env, `https://127.0.0.1:${port}`)).toBe("ok");
  },
);

test("the error for an unknown CA names a CA file that cannot be read", async () => {
  const port = await listen(createTlsServer(await certificateFor("127.0.0.1")));
  await expect(get({ SSL_CERT_FILE: "/none.pem" }, `https://127.0.0.1:${port}`)).rejects.toThrow(
    /add the certificate's CA .*SSL_CERT_FILE: ENOENT.*none\.pem/,
  );
});

test("uses an HTTPS proxy, and verifies the server's address instead of the proxy's", async () => {
  const port = await listen(
    createTlsServer(await certificateFor("localhost"), (_, response) => response.end("ok")),
  );
  const proxy = createTlsServer(await certificateFor("localhost"), ({ url }, response) => response.end(url));
  proxy.on("connect", (_request, client: Socket) => {
    client.on("error", () => undefined).write("HTTP/1.1 200 OK\r\n\r\n");
    client.pipe(connect(port, "127.0.0.1").on("error", () => undefined)).pipe(client);
  });
  const url = `https://localhost:${await listen(proxy)}`;
  const env = { HTTP_PROXY: url, HTTPS_PROXY: url, SSL_CERT_FILE: caFile };
  expect(await get(env, "http://example.test/a")).toBe("http://example.test/a");
  await expect(get(env, "https://192.0.2.1")).rejects.toThrow("IP: 192.0.2.1 is not in the cert's list");
});

test.each([
  [407, "the proxy requires authentication"],
  [403, "the proxy responded with status 403"],
  [302, "the proxy responded with status 302"],
])("a %i response to CONNECT is not taken for the server's", async (status, message) => {
  const proxy = createServer().on("connect", (_request, client) =>
    client.end(`HTTP/1.1 ${status} No\r\n\r\n`),
  );
  await expect(
    get({ HTTPS_PROXY: `127.0.0.1:${await listen(proxy)}` }, "https://example.test"),
  ).rejects.toThrow(message);
});

test("a request to a proxy that does not respond times out or can be canceled, and its connection is closed", async () => {
  const proxy = createServer().on("connect", (_request, client) =>
    client.resume().on("end", () => client.end()),
  );
  const env = { HTTPS_PROXY: `127.0.0.1:${await listen(proxy)}` };
  const cancel = new AbortController();
  const canceled = get(env, "https://example.test", { signal: cancel.signal });
  const [, client] = await once(proxy, "connect");
  cancel.abort();
  await Promise.all([expect(canceled).rejects.toThrow("aborted"), once(client, "close")]);
  await expect(get(env, "https://example.test", { timeoutMs: 50 })).rejects.toThrow(
    "timed out: no response for 0.05 s",
  );
});

test("a new connection is used although the server's first bytes have already arrived", async () => {
  const server = createServer();
  const socket = connect(await listen(server), "127.0.0.1");
  const [[accepted]] = await Promise.all([once(server, "connection"), once(socket, "connect")]);
  accepted.write("HTTP/1.1 204 No Content\r\n\r\n");
  const [response] = await once(request({ createConnection: () => asFreshSocket(socket) }).end(), "response");
  socket.destroy();
  expect(response.statusCode).toBe(204);
});
