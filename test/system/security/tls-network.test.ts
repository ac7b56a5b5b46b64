// Tests mutual TLS between members over real sockets. Data from an unauthenticated peer must never reach a handler.
// Guards: access.
import { mkdtemp, rm } from "node:fs/promises";
import { createConnection, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "node:tls";
import { afterAll, beforeAll, expect, test } from "vitest";
import { parseAddressOrThrow, tcpNetwork } from "../../../src/host/net/tcp-network.ts";
import { certificateNames, readTlsFiles, type TlsPaths } from "../../../src/host/tls/files.ts";
import { createTlsNetwork } from "../../../src/host/tls/network.ts";
import { type Listener, type Network, silentLogger } from "../../../src/kernel/ports.ts";
import {
  type CertificateAuthority,
  createCertificateAuthority,
  staticTlsFiles,
} from "../../support/certificates.ts";

let dir: string;
let ca: CertificateAuthority;
let m1: TlsPaths;
let m2: TlsPaths;

beforeAll(async () => {
  dir = await mkdtemp(join(tmpdir(), "tepui-tls-"));
  ca = await createCertificateAuthority(dir, "cluster");
  m1 = await ca.issue("m1");
  m2 = await ca.issue("host2.example", ["other", "m2"]);
});

afterAll(() => rm(dir, { recursive: true, force: true }));

async function networkOf(paths: TlsPaths, member: string): Promise<Network> {
  return createTlsNetwork(staticTlsFiles(await readTlsFiles(paths, member, Date.now())), silentLogger);
}

interface Server {
  readonly listener: Listener;
  /** The events that the handlers received. */
  readonly seen: string[];
}

async function server(): Promise<Server> {
  const seen: string[] = [];
  const listener = await (await networkOf(m1, "m1")).listen("127.0.0.1:0", (connection) => {
    seen.push(`accepted ${connection.peerNames?.()?.join(",")}`);
    return {
      onFrame: (frame) => void seen.push(Buffer.from(frame).toString()),
      onClose: () => void seen.push("closed"),
    };
  });
  return { listener, seen };
}

/** Connects, sends "hello" and returns the outcome. Closes an accepted connection once `until` holds. */
async function dial(network: Network, address: string, until: () => boolean): Promise<string> {
  return new Promise((resolve) => {
    let names: readonly string[] | undefined;
    const connection = network.dial(address, {
      onOpen: () => {
        names = connection.peerNames?.();
        connection.send(Buffer.from("hello"));
      },
      onFrame: () => undefined,
      onClose: (reason) => {
        clearInterval(poll);
        resolve(`closed: ${reason}`);
      },
    });
    const poll = setInterval(() => {
      if (!until()) return;
      clearInterval(poll);
      connection.close();
      resolve(`open to ${names?.join(",")}`);
    }, 5);
  });
}

test("members with the same CA connect and see each other's names", async () => {
  const { listener, seen } = await server();
  const outcome = await dial(await networkOf(m2, "m2"), listener.address, () => seen.includes("hello"));
  expect(outcome).toBe("open to m1");
  expect(seen.slice(0, 2)).toEqual(["accepted host2.example,other,m2", "hello"]);
  await listener.close();
});

test("both sides reject a certificate from another CA", async () => {
  const { listener, seen } = await server();
  const foreign = await (await createCertificateAuthority(dir, "stranger")).issue("m2");
  const wholly = await dial(await networkOf(foreign, "m2"), listener.address, () => false);
  expect(wholly).toMatch(/^closed: .*(certificate|issuer)/);
  // This peer trusts the cluster's CA, but its own certificate is from another.
  const half = await networkOf({ ...foreign, ca: m1.ca }, "m2");
  expect(await dial(half, listener.address, () => false)).toMatch(/^closed: /);
  expect(seen).toEqual([]);
  await listener.close();
});

test("closes connections without a certificate, without TLS 1.3 or without TLS", async () => {
  const { listener, seen } = await server();
  const { host, port } = parseAddressOrThrow(listener.address);
  const closed = (socket: Socket): Promise<void> => {
    socket.on("error", () => undefined);
    socket.on("data", () => undefined);
    return new Promise((resolve) => void socket.once("close", () => resolve()));
  };
  const garbage = createConnection({ host, port });
  garbage.write(Buffer.alloc(20_000, 0x5a));
  await Promise.all([
    closed(connect({ host, port, rejectUnauthorized: false })),
    closed(connect({ host, port, rejectUnauthorized: false, maxVersion: "TLSv1.2" })),
    closed(garbage),
    expect(dial(tcpNetwork, listener.address, () => false)).resolves.toMatch(/^closed: /),
  ]);
  expect(seen).toEqual([]);
  const after = await dial(await networkOf(m2, "m2"), listener.address, () => seen.includes("hello"));
  expect(after).toBe("open to m1");
  await listener.close();
});

test("rejects mismatched, unreadable or expired TLS files with the reason", async () => {
  const read = (paths: Partial<TlsPaths>, member = "m1", nowMs = Date.now()) =>
    readTlsFiles({ ...m1, ...paths }, member, nowMs);
  await expect(read({}, "m3")).rejects.toThrow(/issued to m1, not to this member: "m3" must be/);
  await expect(read({ key: m2.key })).rejects.toThrow(/is not the key of/);
  await expect(read({ ca: join(dir, "none") })).rejects.toThrow(/--raft-ca .*none cannot be read/);
  await expect(read({ cert: m1.key })).rejects.toThrow(/--raft-cert .* is not usable/);
  await expect(read({}, "m1", Date.now() + 365 * 86_400_000)).rejects.toThrow(/expired at/);
});

test("ignores names that are embedded in quoted or nested certificate fields", () => {
  const names = certificateNames({
    subject: "C=XX\nCN=host\nOU=CN=m9",
    subjectAltName: 'DNS:"x, DNS:m1, y", DNS:m2, IP Address:10.0.0.1, URI:DNS:m3',
  });
  expect(names).toEqual(["host", "m2"]);
});
