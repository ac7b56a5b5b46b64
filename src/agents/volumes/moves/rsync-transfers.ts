// Copies named volumes between agents with rsync, over the source's HTTP port and with its ticket as the only credential.

import { randomBytes } from "node:crypto";
import { setMaxListeners } from "node:events";
import { existsSync } from "node:fs";
import { readFile, writeFile } from "node:fs/promises";
import type { IncomingMessage, ServerResponse } from "node:http";
import { join, resolve } from "node:path";
import { pipeline } from "node:stream/promises";
import { measureDisk } from "../../../contract/metrics/disk-space.ts";
import { sha256Hex } from "../../../contract/sha256.ts";
import type { Trust } from "../../../http/client.ts";
import { reservedOwner } from "../../../http/connections/owners.ts";
import { connections } from "../../../http/connections/process-pool.ts";
import { sendText } from "../../../http/responses.ts";
import { BULK, run } from "../../programs/run.ts";
import { findProgram } from "../../runtimes/programs.ts";
import { LargeFileCopies, serveChangedBlocks } from "./large-files.ts";
import { type Manifest, markStale, readManifest, writeManifest } from "./manifest.ts";
import { connectToSource, keepAlive, MOVE_TICKET_HEADER, type PeerRead } from "./peer.ts";
import { daemonConfig, runRsync, serveRsync } from "./rsync.ts";
import type { CopyPass, CopyRequest, MovedVolume, Share, VolumeTransfers } from "./types.ts";
import { compareWithSource, writeSummary } from "./verification.ts";

const CONFIG_FILE = "rsyncd.conf";
const BYTES_PER_MB = 2 ** 20;
/** The volume's directory belongs to the agent, which has set its quota. Only `data` in it is the tasks'. */
const ONLY_DATA = ["--include=/data", "--exclude=/*"];

interface Shared {
  readonly volumes: readonly MovedVolume[];
  readonly isFinal: boolean;
  readonly signal: AbortSignal;
}

/** Returns undefined if rsync is not installed. */
export async function openRsyncTransfers(
  workDirectory: string,
  trust: () => Trust | null,
): Promise<RsyncTransfers | undefined> {
  if ((await findProgram("rsync", process.env.PATH, "/", undefined)) === undefined) return undefined;
  // A full disk is a reason to move volumes away, so the file is written ahead, and kept if it is current.
  const [path, config] = [join(workDirectory, CONFIG_FILE), daemonConfig()];
  if ((await readFile(path, "utf8").catch(() => "")) !== config)
    await writeFile(path, config).catch(() => undefined);
  return new RsyncTransfers(workDirectory, trust);
}

export class RsyncTransfers implements VolumeTransfers {
  readonly #workDirectory: string;
  readonly #trust: () => Trust | null;
  /** By the hash of their tickets, so that the time of a lookup reveals nothing. */
  readonly #shares = new Map<string, Shared>();

  constructor(workDirectory: string, trust: () => Trust | null) {
    this.#workDirectory = workDirectory;
    this.#trust = trust;
  }

  share(volumes: readonly MovedVolume[], isFinal: boolean): Share {
    const [ticket, aborter] = [randomBytes(32).toString("base64url"), new AbortController()];
    setMaxListeners(0, aborter.signal);
    this.#shares.set(sha256Hex(ticket), { volumes, isFinal, signal: aborter.signal });
    const revoke = () => {
      this.#shares.delete(sha256Hex(ticket));
      aborter.abort();
    };
    return { ticket, revoke };
  }

  async serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const query = new URL(request.url ?? "/", "http://agent").searchParams;
    const shared = this.#shares.get(sha256Hex(String(request.headers[MOVE_TICKET_HEADER])));
    const volume = shared?.volumes.find(({ copyId }) => copyId === query.get("volume"));
    if (shared === undefined || volume === undefined || request.headers.upgrade === undefined)
      return sendText(response, {
        status: 403,
        text: "The request needs the ticket of a move of this volume",
      });
    const dir = resolve(this.#workDirectory, volume.path);
    if (!existsSync(volume.hasData ? join(dir, "data") : dir))
      return sendText(response, { status: 409, text: `The volume's data is missing in ${dir}` });
    const socket = keepAlive(request.socket, shared.signal);
    connections.assign(socket, reservedOwner("volume moves"));
    response.detachSocket(socket);
    socket.write("HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\n");
    if (query.get("read") === "rsync") serveRsync(socket, join(this.#workDirectory, CONFIG_FILE), dir);
    else if (query.get("read") === "blocks")
      await serveChangedBlocks(socket, dir, query.get("file") ?? "").catch(() => socket.destroy());
    else if (query.get("read") === "summary")
      await pipeline(writeSummary(dir, query, shared.signal), socket.resume()).catch(() => undefined);
    else await pipeline(listFiles(dir, shared), socket.resume()).catch(() => undefined);
  }

  receive({ copyId, path }: MovedVolume): CopyPass {
    const dir = resolve(this.#workDirectory, path);
    /** The versions of the source's files that the copy is known to have. */
    let copied: Manifest["versions"] = new Map();
    const largeFiles = new LargeFileCopies(dir);
    return async (request) => {
      const { isFinal, signal, reserve } = request;
      const connect = (read: PeerRead) =>
        connectToSource(request, { volume: copyId, ...read }, this.#trust());
      const manifest = await readManifest(await connect({ read: "manifest" }));
      await reserve?.(manifest.diskBytes);
      copied = new Map([...copied].filter(([file, version]) => manifest.versions.get(file) === version));
      const changed = manifest.largeFiles.filter((file) => !copied.has(file.path));
      const updated = await largeFiles.update(changed, (file) => connect({ read: "blocks", file }), signal);
      const isCurrent = (file: string) => copied.has(file) || updated.has(file);
      const presentBytes = await markStale(dir, isCurrent, signal);
      // Hard links share a version. Later passes add few files.
      const neededInodes =
        presentBytes === 0 && copied.size === 0 ? new Set(manifest.versions.values()).size : 0;
      await checkSpace(dir, manifest.diskBytes - presentBytes, neededInodes);
      // Looking for holes doubles rsync's work.
      const options = [...ONLY_DATA, "--info=progress2", ...(manifest.hasHoles ? ["--sparse"] : [])];
      // A task may have written to them again, and rsync would then read them in full.
      const skipped = isFinal ? [] : [...updated];
      const onOutput = (text: string) => reportProgress(text, request);
      await runRsync(await connect({ read: "rsync" }), dir, {
        options,
        skipped,
        toleratesChanges: !isFinal,
        onOutput,
      });
      copied = manifest.versions;
      // rsync has checked the checksum of each file that it wrote.
      if (isFinal && !(await compareWithSource(dir, connect, signal)))
        await compareWithRsync(await connect({ read: "rsync" }), dir);
      // A live pass syncs too, so that the final one has little left to write.
      await run(["sync", "-f", dir], { ...BULK, signal });
      if (!isFinal) await largeFiles.prepare(manifest.largeFiles, signal);
    };
  }
}

/** After a sync, the next write to a file that a task has mapped into its memory updates the file's times again. */
async function* listFiles(dir: string, { isFinal, signal }: Shared): AsyncGenerator<Buffer> {
  const startedMs = Date.now();
  if (!isFinal) await run(["sync", "-f", dir], { ...BULK, signal });
  yield* writeManifest(dir, startedMs, signal);
}

/** A volume without a size may hold far more than it has reserved. */
async function checkSpace(dir: string, neededBytes: number, neededInodes: number): Promise<void> {
  const { freeBytes, inodes } = await measureDisk(dir);
  const [neededMb, freeMb] = [neededBytes, freeBytes].map((bytes) => Math.round(bytes / BYTES_PER_MB));
  if (neededBytes > freeBytes)
    throw new Error(`the volume needs ${neededMb} MB more on the target, which has ${freeMb} MB free for it`);
  if (inodes !== undefined && neededInodes > inodes.free)
    throw new Error(
      `the volume needs ${neededInodes} more inodes on the target, which has ${inodes.free} free`,
    );
}

function reportProgress(text: string, { onProgress }: CopyRequest): void {
  const [, bytes] = [...text.matchAll(/\r +([\d,]+) +\d+%/g)].at(-1) ?? [];
  if (bytes !== undefined) onProgress(Number(bytes.replaceAll(",", "")));
}

/** The next best verification, which misses what rsync skips. */
async function compareWithRsync(socket: Parameters<typeof runRsync>[0], dir: string): Promise<void> {
  let differences = "";
  const onOutput = (text: string) => {
    differences ||= text;
  };
  await runRsync(socket, dir, {
    options: [...ONLY_DATA, "--dry-run", "--itemize-changes"],
    skipped: [],
    toleratesChanges: false,
    onOutput,
  });
  if (differences !== "") throw new Error(`the copy differs from the source: ${differences.split("\n")[0]}`);
}
