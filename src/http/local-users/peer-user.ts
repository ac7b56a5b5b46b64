// Finds the Unix user at the other end of a loopback connection, in /proc/net/tcp and tcp6 (proc_net(5)). Reading a
// table takes milliseconds, so all connections that wait share one pass. The reads are synchronous, because a hanging
// disk can occupy the thread pool.
import { closeSync, openSync, readSync } from "node:fs";
import { isIPv4, type Socket } from "node:net";
import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises";
import { errorMessage, hasCode } from "../../kernel/errors.ts";
import { err, ok, type Result } from "../../kernel/result.ts";
import {
  TABLE_PASSES_MAX,
  TABLE_PAUSE_FACTOR,
  TABLE_PAUSE_MS_MAX,
  TABLE_READ_BYTES,
  TABLE_SLICE_MS,
} from "./limits.ts";

/** A uid, or why it is unknown. */
export type PeerUser = Result<number, string>;

interface Search {
  readonly socket: Socket;
  /** The peer's row in each table that can have it. */
  readonly keys: readonly string[];
  passes: number;
  resolve(user: PeerUser): void;
}

/** An IPv6 socket, as Java uses, is in the second table even if it has an IPv4 connection. */
const TABLES = ["tcp", "tcp6"];
const IPV4_MAPPED = "0000000000000000FFFF0000";
const IPV6_LOOPBACK = "00000000000000000000000001000000";
/** The two addresses, the state, the uid and the inode. */
const ROW = /^ *\d+: (\S+ \S+) (\w\w) \S+ \S+ \S+ +(\d+) +\d+ (\d+) /gm;
/** ESTABLISHED, and FIN_WAIT1 and FIN_WAIT2 for a client that has closed only its sending side. */
const CONNECTED_STATES = ["01", "04", "05"];
const CLOSED = err("the client has closed its socket");

export class PeerUsers {
  readonly #directory: string;
  #waiting: Search[] = [];
  #isSearching = false;

  /** @param directory by default not /proc/net, which systemd's ProcSubset hides */
  constructor(directory = "/proc/self/net") {
    this.#directory = directory;
  }

  /** Never rejects. */
  find(socket: Socket): Promise<PeerUser> {
    const keys = rowKeys(socket);
    if (keys.length === 0) return Promise.resolve(err("the client has not connected over loopback"));
    return new Promise((resolve) => {
      this.#waiting.push({ socket, keys, passes: 0, resolve });
      if (!this.#isSearching) void this.#searchAll();
    });
  }

  async #searchAll(): Promise<void> {
    this.#isSearching = true;
    await nextTurn();
    while (this.#waiting.length > 0) {
      const batch = new Set(this.#waiting.splice(0));
      const startMs = performance.now();
      const failure = await this.#pass(batch).catch(errorMessage);
      for (const search of batch) {
        if (failure === undefined && ++search.passes < TABLE_PASSES_MAX) this.#waiting.push(search);
        else search.resolve(err(failure ?? `${this.#directory}/tcp does not list the client's socket`));
      }
      const pauseMs = TABLE_PAUSE_FACTOR * (performance.now() - startMs);
      await nextTurn();
      // Node accepts one connection per turn, so without a pause each connection of a burst would get a pass of its own.
      if (this.#waiting.length > 0) await sleep(Math.min(pauseMs, TABLE_PAUSE_MS_MAX));
    }
    this.#isSearching = false;
  }

  /** Resolves searches and removes them from the batch. */
  async #pass(batch: Set<Search>): Promise<undefined> {
    const finish = (search: Search, user: PeerUser): void => {
      if (batch.delete(search)) search.resolve(user);
    };
    for (const search of batch) if (!isConnected(search.socket)) finish(search, CLOSED);
    const byKey = new Map([...batch].flatMap((search) => search.keys.map((key) => [key, search] as const)));
    for (const table of TABLES) {
      if (batch.size === 0) return;
      for await (const lines of readLines(`${this.#directory}/${table}`, table === "tcp6")) {
        for (const [, key = "", state = "", uid, inode] of lines.matchAll(ROW)) {
          const search = byKey.get(key);
          if (search === undefined) continue;
          // A socket that no process holds has inode 0, and may show uid 0.
          const isOpen = inode !== "0" && CONNECTED_STATES.includes(state) && isConnected(search.socket);
          finish(search, isOpen ? ok(Number(uid)) : CLOSED);
        }
        if (batch.size === 0) return;
      }
    }
  }
}

/** Yields whole lines. @param isOptional tcp6 is missing if IPv6 is disabled */
async function* readLines(path: string, isOptional: boolean): AsyncGenerator<string> {
  let fd: number;
  try {
    fd = openSync(path, "r");
  } catch (error) {
    if (isOptional && hasCode(error, "ENOENT")) return;
    throw error;
  }
  try {
    const buffer = Buffer.allocUnsafe(TABLE_READ_BYTES);
    let sliceStart = performance.now();
    let text = "";
    for (let length = readSync(fd, buffer); length > 0; length = readSync(fd, buffer)) {
      text += buffer.toString("latin1", 0, length);
      const end = text.lastIndexOf("\n") + 1;
      yield text.slice(0, end);
      text = text.slice(end);
      if (performance.now() - sliceStart > TABLE_SLICE_MS)
        sliceStart = await nextTurn().then(() => performance.now());
    }
  } finally {
    closeSync(fd);
  }
}

/**
 * After a reset, another user's socket can get the same addresses, while the first client's request is still unread.
 * `remoteAddress` is cached, so only the handle can ask the kernel.
 */
function isConnected(socket: Socket & { _handle?: { getpeername(result: object): number } | null }): boolean {
  return socket._handle?.getpeername({}) === 0;
}

/** Empty unless both ends have loopback addresses. */
function rowKeys({ remoteAddress, remotePort = 0, localAddress, localPort = 0 }: Socket): readonly string[] {
  const [peer, own] = [hexAddress(remoteAddress), hexAddress(localAddress)];
  if (peer === undefined || own === undefined) return [];
  const key = (prefix: string) =>
    `${prefix}${peer}:${hexPort(remotePort)} ${prefix}${own}:${hexPort(localPort)}`;
  return peer === IPV6_LOOPBACK ? [key("")] : [key(""), key(IPV4_MAPPED)];
}

/** The kernel prints an address as little-endian 32-bit words. */
function hexAddress(address = ""): string | undefined {
  if (address === "::1") return IPV6_LOOPBACK;
  const plain = address.replace(/^::ffff:/, "");
  if (!isIPv4(plain) || !plain.startsWith("127.")) return undefined;
  return Buffer.from(plain.split(".").map(Number)).reverse().toString("hex").toUpperCase();
}

function hexPort(port: number): string {
  return port.toString(16).toUpperCase().padStart(4, "0");
}
