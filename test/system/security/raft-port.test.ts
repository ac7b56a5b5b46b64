// Tests that the Raft port of masters with certificates rejects unauthenticated peers, and that a master refuses an
// insecure configuration.
// Guards: access.
import { randomBytes } from "node:crypto";
import { mkdtemp, rm } from "node:fs/promises";
import { createConnection, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "node:tls";
import { afterAll, beforeAll, expect, test } from "vitest";
import { parseAddressOrThrow } from "../../../src/host/net/tcp-network.ts";
import { readTlsFiles, type TlsPaths } from "../../../src/host/tls/files.ts";
import { createTlsNetwork } from "../../../src/host/tls/network.ts";
import { asId, type MemberId } from "../../../src/kernel/ids.ts";
import { silentLogger } from "../../../src/kernel/ports.ts";
import { encodeHandshake } from "../../../src/raft/peers/handshake.ts";
import {
  type CertificateAuthority,
  createCertificateAuthority,
  staticTlsFiles,
} from "../../support/certificates.ts";
import { eventually, freePorts, getJson } from "../../support/cluster.ts";
import { type RunningCommand, startTepui, tepui } from "../../support/tepui.ts";

const IDS = ["m1", "m2", "m3"];
const CLUSTER = "guarded";
/** The number of connections that send random bytes. */
const GARBAGE_CONNECTIONS = 30;
const ATTEMPTS_MAX = 3;
/** The delay between the bytes of a slow client. */
const SLOW_BYTE_MS = 200;

interface Status {
  readonly self: string;
  readonly term: number;
  readonly ready: boolean;
  readonly role: string;
}

let dir: string;
let certificateAuthority: CertificateAuthority;
const certificates = new Map<string, TlsPaths>();
const masters: RunningCommand[] = [];
let port: number;

beforeAll(async () => {
  dir = await mkdtemp(join(tmpdir(), "tepui-port-"));
  port = await freePorts();
  certificateAuthority = await createCertificateAuthority(dir, "cluster");
  for (const id of IDS) certificates.set(id, await certificateAuthority.issue(id));
  for (const id of IDS) masters.push(startTepui(masterArgs(id)));
  await leader();
});

afterAll(async () => {
  for (const { child } of masters) child.kill("SIGKILL");
  await Promise.all(masters.map(({ ended }) => ended));
  await rm(dir, { recursive: true, force: true });
});

function raftOf(id: string): string {
  return `127.0.0.1:${port + 2 + 10 * IDS.indexOf(id)}`;
}

function apiOf(id: string): string {
  return `127.0.0.1:${port + 10 * IDS.indexOf(id)}`;
}

function masterArgs(id: string): string[] {
  const members = IDS.map((member) => `${member}=${raftOf(member)},${apiOf(member)}`).join(";");
  const { cert, key, ca } = certificateOf(id);
  return [
    ...["master", "--id", id, "--member", members, "--cluster", CLUSTER, "--log-level", "warn"],
    ...["--data-dir", join(dir, id), "--raft-cert", cert, "--raft-key", key, "--raft-ca", ca],
  ];
}

function certificateOf(id: string): TlsPaths {
  const paths = certificates.get(id);
  if (paths === undefined) throw new Error(`no certificate of ${id}`);
  return paths;
}

function statuses(): Promise<readonly Status[]> {
  return Promise.all(IDS.map(async (id) => (await getJson(`http://${apiOf(id)}/tepui/v1/status`)) as Status));
}

function leader(): Promise<Status> {
  return eventually("a leader", async () => {
    const all = await statuses();
    const terms = new Set(all.map(({ term }) => term));
    return terms.size === 1 ? all.find(({ ready }) => ready) : undefined;
  });
}

function closed(socket: Socket): Promise<void> {
  socket.on("error", () => undefined);
  socket.on("data", () => undefined);
  return new Promise((resolve) => void socket.once("close", () => resolve()));
}

/** Sends one byte at a time until the connection is closed. */
async function sendSlowly({ socket, over }: RawConnection): Promise<void> {
  const timer = setInterval(() => socket.write(Buffer.from([0])), SLOW_BYTE_MS);
  await over;
  clearInterval(timer);
}

interface RawConnection {
  readonly socket: Socket;
  /** Resolves when the socket closes. */
  readonly over: Promise<void>;
}

function plain(address: string): RawConnection {
  const socket = createConnection(parseAddressOrThrow(address));
  return { socket, over: closed(socket) };
}

async function secure(paths: TlsPaths, address: string): Promise<RawConnection> {
  const files = await readTlsFiles(paths, "m2", Date.now());
  const socket = connect({ ...parseAddressOrThrow(address), ...files, checkServerIdentity: () => undefined });
  return { socket, over: closed(socket) };
}

/** Sends a handshake as member `from` with this certificate, and returns the reason why the connection closed. */
async function handshake(paths: TlsPaths, owner: string, from: string, to: string): Promise<string> {
  const network = createTlsNetwork(
    staticTlsFiles(await readTlsFiles(paths, owner, Date.now())),
    silentLogger,
  );
  const names = { from: asId<MemberId>(from), to: asId<MemberId>(to) };
  const greeting = encodeHandshake({ clusterName: CLUSTER, ...names, address: "127.0.0.1:1", groupId: null });
  return new Promise((resolve) => {
    const connection = network.dial(raftOf(to), {
      onOpen: () => connection.send(greeting),
      onFrame: () => undefined,
      onClose: resolve,
    });
  });
}

test("closes invalid connections without a change of leader or term", async () => {
  // A busy machine may cause an unrelated election, but not in every attempt.
  const changes: boolean[] = [];
  while (changes.length < ATTEMPTS_MAX && !changes.includes(false)) changes.push(await attack());
  expect(changes).toContain(false);
});

/** @returns whether the leader or the term changed */
async function attack(): Promise<boolean> {
  const before = await leader();
  const address = raftOf(before.self);
  const foreignCertificate = await (await createCertificateAuthority(dir, "stranger")).issue("m2");
  const noise = Array.from({ length: GARBAGE_CONNECTIONS }, (_, i) => {
    const { socket, over } = plain(address);
    socket.write(randomBytes(1 + 997 * i));
    return over;
  });
  const outsider = await secure({ ...foreignCertificate, ca: certificateOf("m2").ca }, address);
  const half = await secure(certificateOf("m2"), address);
  half.socket.write(Buffer.concat([Buffer.from([0, 0, 0, 200]), randomBytes(20)]));
  const huge = await secure(certificateOf("m2"), address);
  huge.socket.write(Buffer.from([0x03, 0xff, 0xff, 0xff, 1, 2, 3]));
  await Promise.all([...noise, outsider.over, half.over, huge.over]);
  await Promise.all([sendSlowly(plain(address)), sendSlowly(await secure(certificateOf("m2"), address))]);
  const after = await leader();
  return after.self !== before.self || after.term !== before.term;
}

test("a certificate authenticates only its own member", async () => {
  const { self } = await leader();
  const [liar = "", other = ""] = IDS.filter((id) => id !== self);
  expect(await handshake(certificateOf(liar), liar, other, self)).toBe("closed by the peer");
  expect(await handshake(certificateOf(liar), liar, "m9", self)).toBe("closed by the peer");
  const again = await leader();
  expect(again.self).toBe(self);
});

test("a master refuses to start with another member's certificate, or on a non-loopback address without one", async () => {
  const start = async (...flags: string[]) => {
    const data = ["--data-dir", join(dir, "none"), "--id", "x", "--log-level", "error"];
    const { code, stderr } = await tepui(["master", ...data, ...flags]);
    return { code, stderr };
  };
  const { cert, key, ca } = certificateOf("m1");
  const away = ["--member", `x=10.1.2.3:${port + 90},10.1.2.3:${port + 91}`];
  const open = await start(...away);
  expect(open.code).toBe(1);
  expect(open.stderr).toMatch(
    /10\.1\.2\.3:\d+ is reachable from other machines.*--raft-cert.*--insecure-raft/s,
  );
  const foreign = await start(...away, "--raft-cert", cert, "--raft-key", key, "--raft-ca", ca);
  expect(foreign.stderr).toMatch(/was issued to m1, not to this member: "x" must be/);
  const half = await start(...away, "--raft-cert", cert);
  expect(half.stderr).toMatch(/must be used together; missing: --raft-key and --raft-ca|--raft-key/);
});
