// The Engine API's listeners on loopback and a temporary socket, with test routes and masters that know a few tokens.
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { type AddressInfo, connect, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { connect as connectTls } from "node:tls";
import { onTestFinished } from "vitest";
import { DEFAULT_WORKLOAD_POLICY } from "../../../../../src/access/workload-policy.ts";
import type { Engine } from "../../../../../src/frameworks/docker/engine.ts";
import { DockerApi } from "../../../../../src/frameworks/docker/hosting/docker-api.ts";
import { EngineError } from "../../../../../src/frameworks/docker/http/errors.ts";
import type { Call, Route } from "../../../../../src/frameworks/docker/http/route.ts";
import { stepFailed } from "../../../../../src/frameworks/runtime/errors.ts";
import {
  type Authorizer,
  type ClientCredential,
  Gate,
} from "../../../../../src/frameworks/shared/auth/gate.ts";
import { requestCertificate } from "../../../../../src/http/ca.ts";
import { createHttpServer } from "../../../../../src/http/server.ts";
import { asMillis } from "../../../../../src/kernel/ids.ts";
import { type Clock, silentLogger } from "../../../../../src/kernel/ports.ts";
import { MemoryStore } from "../../../../support/memory-store.ts";

async function describeCall({ caller: { rights: _, ...caller }, params, version, query, json }: Call) {
  return {
    status: 200,
    body: { ...caller, params, version, query: Object.fromEntries(query), body: await json() },
  };
}

/** Writes the JSON body, echoes stdin, and writes `!` after the client's half-close. */
async function echo({ params, json, hijack }: Call): Promise<undefined> {
  if (params.id === "missing") throw new EngineError(404, "No such container: missing");
  const body = await json();
  const socket = hijack("application/vnd.docker.raw-stream");
  socket.write(JSON.stringify(body));
  socket.on("end", () => setImmediate(() => socket.end("!"))).pipe(socket, { end: false });
}

/** Like a request whose step throws. */
async function endTerm({ engine }: Call): Promise<undefined> {
  (engine as Engine & { term: AbortController }).term.abort();
  throw stepFailed();
}

const routes: readonly Route[] = [
  { method: "POST", path: "/end-term", access: "change", handle: endTerm },
  { method: "GET", path: "/things/:name+", access: "view", handle: describeCall },
  { method: "GET", path: "/things/json", access: "view", handle: () => ({ status: 200, body: "list" }) },
  { method: "POST", path: "/things/:id", access: "change", handle: describeCall },
  { method: "POST", path: "/exec/:id/start", access: "change", handle: echo },
  { method: "GET", path: "/bug", access: "view", handle: () => Promise.reject(new Error("a bug")) },
];

/** Time passes only in `advance`. */
class ManualClock implements Clock {
  readonly #timers = new Set<{ readonly at: number; readonly action: () => void }>();
  readonly #startMs = Date.now();
  #nowMs = 0;

  wallMs = () => asMillis(this.#startMs + this.#nowMs);
  monotonicMs = () => asMillis(this.#nowMs);

  get pending(): number {
    return this.#timers.size;
  }

  after(delayMs: number, action: () => void) {
    const timer = { at: this.#nowMs + delayMs, action };
    this.#timers.add(timer);
    return { cancel: () => void this.#timers.delete(timer) };
  }

  advance(ms: number): void {
    this.#nowMs += ms;
    for (const timer of [...this.#timers])
      if (timer.at <= this.#nowMs && this.#timers.delete(timer)) timer.action();
  }
}

/** A token is `NAME`, and a member of `shop` with the role in `members`. Without members, the masters are down. */
function mastersWith(members: ReadonlyMap<string, "developer" | "viewer">): Authorizer {
  return async ({ authorization, certificate }, [action]) => {
    const name = authorization ?? certificate?.name ?? "";
    if (members.size === 0) return { status: 503, isAllowed: false, reason: "no leader" };
    const role = members.get(name);
    if (role === undefined) return { status: 401, isAllowed: false, reason: "unknown token" };
    const hasRule = action === "view_services" || (action === "change_services" && role === "developer");
    const services = hasRule ? [{ isAllowed: true, paths: ["/shop/%"] }] : [];
    return {
      status: 200,
      name,
      isAllowed: false,
      reason: "a member",
      services,
      memberships: [{ namespace: "shop", role }],
    };
  };
}

export async function createCluster() {
  const directory = await mkdtemp(join(tmpdir(), "tepui-docker-"));
  onTestFinished(() => rm(directory, { recursive: true, force: true }));
  const members = new Map<string, "developer" | "viewer">([
    ["kim", "developer"],
    ["val", "viewer"],
  ]);
  const policies = new Map(["shop", "bank"].map((name) => [name, DEFAULT_WORKLOAD_POLICY]));
  const [store, clock] = [new MemoryStore(), new ManualClock()];

  async function startProcess(name: string, leader?: string) {
    const term = new AbortController();
    const engine = { signal: term.signal, term } as unknown as Engine;
    const api = new DockerApi({
      routes,
      store,
      clock,
      logger: silentLogger,
      gate: new Gate(mastersWith(members), clock),
      namespaces: { current: { policies, hasClusterNetwork: true }, refresh: async () => undefined },
      engine: () => (leader === undefined && !term.signal.aborted ? engine : undefined),
      otherLeader: () => leader,
      hosts: () => ["127.0.0.1"],
    });
    const options = { tls: api.sharePort(undefined) };
    const services = createHttpServer(options, (_request, response) => response.end("services"));
    onTestFinished(() => {
      api.close();
      services.close();
    });
    const socketPath = join(directory, `${name}.sock`);
    await api.listen("127.0.0.1", { socketPath, port: 0 });
    await once(services.listen(0, "127.0.0.1"), "listening");
    const servicesPort = (services.address() as AddressInfo).port;
    return {
      api,
      term,
      socketPath,
      servicesPort,
      port: api.port ?? 0,
      // A client may still be sending a rejected body when its test ends.
      local: () => connect({ path: socketPath, allowHalfOpen: true }).on("error", () => undefined),
    };
  }

  const leader = await startProcess("leader");

  async function certificateFor(credential: ClientCredential, namespace = "shop") {
    const { request, key } = await requestCertificate("docker");
    const issued = await leader.api.issue({ namespace, credential, request });
    const files = { ca: issued.ca, cert: issued.certificate, key };
    // A variable, because Node's types omit `allowHalfOpen`.
    const options = { ...files, host: "127.0.0.1", allowHalfOpen: true };
    const open = (port = leader.port) => connectTls({ ...options, port });
    return { issued, files, open };
  }

  return { directory, members, policies, store, clock, leader, startProcess, certificateFor };
}

export function requestText(line: string, body = "", headers: readonly string[] = []): string {
  const content =
    body === "" ? [] : ["Content-Type: application/json", `Content-Length: ${Buffer.byteLength(body)}`];
  return [`${line} HTTP/1.1`, "Host: docker", ...headers, ...content, "", body].join("\r\n");
}

export async function readResponse(socket: Socket) {
  const all = await text(socket);
  const headEnd = all.indexOf("\r\n\r\n");
  return { status: Number(all.split(" ")[1]), head: all.slice(0, headEnd), body: all.slice(headEnd + 4) };
}

/** Sends one request on a new connection, and parses the JSON response. */
export async function call(socket: Socket, line: string, body = "", headers: readonly string[] = []) {
  socket.write(requestText(line, body, ["Connection: close", ...headers]));
  const response = await readResponse(socket);
  return { status: response.status, body: JSON.parse(response.body) as unknown };
}
