// The local proxy between a client and a stand-in for the cluster's Docker API.
import { once } from "node:events";
import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { type IncomingMessage, request, type ServerResponse } from "node:http";
import { createServer, type Server } from "node:https";
import { type AddressInfo, connect, createServer as createTcpServer, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import {
  askProxy,
  type ProxyPaths,
  proxyPaths,
} from "../../../../../src/cli/commands/docker/proxy/control.ts";
import { type RunningProxy, startProxy } from "../../../../../src/cli/commands/docker/proxy/server.ts";
import { Upstream } from "../../../../../src/cli/commands/docker/proxy/upstream.ts";
import { knownMasters } from "../../../../../src/contract/known-masters.ts";
import { SECRET_FILE_BYTES_MAX } from "../../../../../src/contract/uploads/limits.ts";
import { UPLOAD_ROUTES } from "../../../../../src/frameworks/docker/uploads/api.ts";
import { createCa, issueCertificate } from "../../../../../src/http/ca.ts";
import { releaseAfterHeaders } from "../../../../../src/http/connections/upgrades.ts";

const ID = "a".repeat(64);
let base: string;
let paths: ProxyPaths;
let server: Server;
let proxy: RunningProxy;
let seen: { readonly route: string; readonly body: string }[];
let listed: object[];

async function serve(incoming: IncomingMessage, response: ServerResponse): Promise<void> {
  const [path = ""] = (incoming.url ?? "").replace("/v1.45", "").split("?");
  const body = await text(incoming);
  seen.push({ route: `${incoming.method} ${path}`, body });
  if (path === "/wait") return response.flushHeaders();
  const replies: Record<string, () => unknown> = {
    [UPLOAD_ROUTES.resolve]: () => JSON.parse(body).Paths.map(() => ({ Volume: "v1", Subpath: "files" })),
    [UPLOAD_ROUTES.copy]: () => ({
      versions: [],
      modified: [],
      added: [],
      conflicts: [],
      inner: [],
      root: "files",
    }),
    "/containers/create": () => ({ Id: ID, Warnings: [] }),
    "/containers/json": () => listed,
    [`/containers/${ID}/json`]: () => ({ State: {} }),
    "/services/web": () => listed[0],
    "/services/web/update": () => ({ Warnings: [] }),
  };
  response
    .writeHead(path === "/containers/create" ? 201 : 200)
    .end(JSON.stringify(replies[path]?.() ?? body));
}

beforeEach(async () => {
  base = realpathSync(mkdtempSync(join(tmpdir(), "proxy-")));
  paths = proxyPaths(base, "shop");
  [seen, listed] = [[], [{ Id: ID }]];
  const authority = await createCa("test", Date.now());
  const ca = authority.cert;
  const pair = await issueCertificate(
    authority,
    { name: "api", role: "admin", hosts: ["127.0.0.1"] },
    Date.now(),
  );
  server = createServer(
    { ...pair, ca, requestCert: true },
    (incoming, response) => void serve(incoming, response).catch(() => undefined),
  );
  server.on("secureConnection", releaseAfterHeaders);
  server.on("upgrade", (incoming: IncomingMessage, socket: Socket, head: Buffer) => {
    socket.allowHalfOpen = true;
    socket.write(`HTTP/1.1 101 OK\r\n\r\n${incoming.headers.upgrade} ${head}`);
    socket.on("data", (chunk) => socket.write(chunk)).on("end", () => socket.end(" bye"));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  mkdirSync(paths.certificates, { recursive: true });
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  for (const [name, content] of Object.entries({
    "ca.pem": ca,
    "cert.pem": pair.cert,
    "key.pem": pair.key,
    server: address,
  }))
    writeFileSync(join(paths.certificates, name), content);
  proxy = await startProxy(paths);
});
afterEach(() => {
  proxy.close();
  server.close().closeAllConnections();
  rmSync(base, { recursive: true, force: true });
});

async function open(method: string, path: string, body?: string): Promise<IncomingMessage> {
  const outgoing = request({ socketPath: paths.socket, method, path: `/v1.45${path}`, agent: false });
  return (await once(outgoing.end(body), "response"))[0];
}

const call = async (method: string, path: string, body?: object) =>
  JSON.parse(await text(await open(method, path, JSON.stringify(body))));
const create = (...Binds: string[]) => call("POST", "/containers/create", { HostConfig: { Binds } });
const lastBody = (route: string) => JSON.parse(seen.findLast((each) => each.route === route)?.body ?? "{}");

test("requests pass through, and headers arrive before the body", async () => {
  expect(await call("POST", "/anything", { a: 1 })).toBe('{"a":1}');
  expect((await open("POST", "/wait")).statusCode).toBe(200);
});

test("a container without bind mounts costs no further requests, even beside one that has some", async () => {
  await create(`${base}/data:/data`);
  seen = [];
  const routes = ["create", ...["start", "wait"].map((action) => `${"b".repeat(64)}/${action}`)];
  for (const path of routes) await call("POST", `/containers/${path}`, {});
  // The proxy's own requests after a response would precede this one.
  await call("GET", "/_ping");
  expect(seen.map(({ route }) => route)).toEqual([
    ...routes.map((path) => `POST /containers/${path}`),
    "GET /_ping",
  ]);
});

test("a creation resolves its paths once", async () => {
  await create(`${base}/data:/data`);
  expect(seen.filter(({ route }) => route === `POST ${UPLOAD_ROUTES.resolve}`)).toHaveLength(1);
});

test("an upgraded connection passes through, with early bytes and a half-close", async () => {
  const socket = connect({ path: paths.socket, allowHalfOpen: true });
  const headers = "Host: docker\r\nConnection: Upgrade\r\nUpgrade: h2c\r\nContent-Length: 2";
  socket.end(`POST /grpc HTTP/1.1\r\n${headers}\r\n\r\nearly`);
  expect(await text(socket)).toBe("HTTP/1.1 101 OK\r\n\r\nh2c early bye");
});

test("a cluster that is down is named", async () => {
  server.close();
  expect((await call("GET", "/info")).message).toMatch(/127\.0\.0\.1.*tepui docker context --server/);
});

test("if the context's machine hangs, the proxy uses that of another master", async () => {
  const { port } = server.address() as AddressInfo;
  const hung = createTcpServer((socket) => socket.resume());
  await once(hung.listen(port, "127.0.0.2"), "listening");
  const seeds = "127.0.0.2:1,127.0.0.1:1";
  vi.stubEnv("XDG_CONFIG_HOME", base);
  knownMasters(seeds.split(",")).learn(seeds.split(","), "127.0.0.1:1");
  writeFileSync(join(paths.certificates, "server"), `127.0.0.2:${port}`);
  writeFileSync(join(paths.certificates, "masters"), seeds);
  const upstream = await Upstream.load(paths.certificates);
  await upstream.followMasters();
  expect(await upstream.json("POST", "/anything", { json: 1 })).toBe("1");
  expect(upstream.server).toBe(`127.0.0.2:${port}`);
  await once(hung.close(), "close");
});

test("small read-only files become secrets, other paths volumes, and those of the system stay", async () => {
  writeFileSync(join(base, "small"), "sesame", { mode: 0o640 });
  writeFileSync(join(base, "large"), Buffer.alloc(SECRET_FILE_BYTES_MAX + 1));
  symlinkSync("/proc", join(base, "proc"));
  const own = ["small:/a:ro", "small:/b", "large:/c:ro", "missing:/d", "proc:/e"].map(
    (bind) => `${base}/${bind}`,
  );
  await create(...own, "/:/f", "/var/run/docker.sock:/g", "named:/h");
  expect(lastBody("POST /containers/create").TepuiUploads).toMatchObject([
    { Target: "/a", Data: btoa("sesame"), Mode: 0o640 },
    { Target: "/b", Volume: "v1", IsFile: true },
    { Target: "/c", Volume: "v1", IsFile: true },
    { Target: "/d", Volume: "v1", IsFile: false },
  ]);
  expect((await create(`${base}/large:/run/secrets/key:ro`)).message).toContain("SECRET_FILE_BYTES_MAX");
});

test("a restarted proxy goes on uploading edits, until the container is removed", async () => {
  const sent = () => atob(lastBody(`PUT ${UPLOAD_ROUTES.secretFile}`).Data ?? "");
  writeFileSync(join(base, "conf"), "one");
  await create(`${base}/conf:/conf:ro`);
  writeFileSync(join(base, "conf"), "two");
  await call("POST", `/containers/${ID}/start`);
  expect(sent()).toBe("two");
  proxy.close();
  proxy = await startProxy(paths);
  writeFileSync(join(base, "conf"), "three");
  await vi.waitFor(() => expect(sent()).toBe("three"), 10_000);
  listed = [];
  await call("DELETE", `/containers/${ID}`);
  await vi.waitFor(async () => expect((await askProxy(paths))?.paths).toEqual([]), 10_000);
});

test("Compose sees only the bind mounts that were requested here", async () => {
  await create(`${base}/mine:/a`);
  const Mounts = [`${base}/mine`, `${base}/.ssh`, "/proc"].map((Source) => ({ Type: "bind", Source }));
  listed = [{ Id: ID, Mounts }];
  const filters = encodeURIComponent('{"label":["com.docker.compose.project=a"]}');
  expect(await call("GET", `/containers/json?filters=${filters}`)).toEqual([
    { Id: ID, Mounts: [Mounts[0], Mounts[2]] },
  ]);
});

test("a service gets volumes for its bind mounts, except for those that the cluster has named", async () => {
  const bind = (name: string) => ({ Type: "bind", Source: join(base, name), Target: `/${name}` });
  const specWith = (...Mounts: object[]) => ({ Name: "web", TaskTemplate: { ContainerSpec: { Mounts } } });
  listed = [{ Spec: specWith(bind("theirs")) }];
  await call("GET", "/services/web");
  await call("POST", "/services/web/update", specWith(bind("theirs"), bind("mine")));
  const volume = {
    Type: "volume",
    Source: "v1",
    Target: "/mine",
    VolumeOptions: { NoCopy: true, Subpath: "files" },
  };
  expect(lastBody("POST /services/web/update")).toEqual(specWith(bind("theirs"), volume));
});

test("a missing file is reported, and is mounted as a file once it exists", async () => {
  const Source = join(base, "nginx.conf");
  expect((await create(`${Source}:/conf`, `${base}/data:/data`)).Warnings).toEqual([
    `${Source} does not exist, so it is mounted as an empty directory`,
  ]);
  const TaskTemplate = { ContainerSpec: { Mounts: [{ Type: "bind", Source, Target: "/conf" }] } };
  expect((await call("POST", "/services/create", { TaskTemplate })).message).toContain(
    `${Source}: it does not exist`,
  );
  writeFileSync(Source, "");
  await call("POST", `/containers/${ID}/start`);
  expect(lastBody(`PUT ${UPLOAD_ROUTES.mounts}`).TepuiUploads).toMatchObject([
    { IsFile: true },
    { IsFile: false },
  ]);
});

test("the proxy ends when its socket is removed", async () => {
  rmSync(paths.socket);
  await proxy.closed;
  expect(await askProxy(paths)).toBeUndefined();
});
