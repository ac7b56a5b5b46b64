// Updates the large files that have changed between the passes of a move. rsync would read both copies and search them at every offset, at about
// 100 MB/s. Here the target computes its digests while the tasks still run, so only the source reads the file, once.
//
// The target sends the key and its digests. The source responds with a record for each block that differs: its index,
// its length, its digest and its bytes. A record of length 0 ends the response.
import { createSecretKey, type KeyObject, randomBytes } from "node:crypto";
import { constants } from "node:fs";
import type { FileHandle } from "node:fs/promises";
import type { Duplex } from "node:stream";
import { pipeline } from "node:stream/promises";
import { run } from "../../programs/run.ts";
import { type Block, DIGEST_BYTES, digestOf, KEY_BYTES, openPlainFile, readBlocks } from "./block-digests.ts";
import { BLOCK_BYTES, DIGESTED_BLOCKS_MAX } from "./limits.ts";
import type { LargeFile } from "./manifest.ts";

const COUNT_BYTES = 4;
const HEADER_BYTES = 2 * COUNT_BYTES + DIGEST_BYTES;

/** The source's side. Closes the socket. */
export async function serveChangedBlocks(socket: Duplex, dir: string, path: string): Promise<void> {
  const file = await openPlainFile(dir, path, constants.O_RDONLY);
  if (file === undefined) throw new Error("not a regular file");
  try {
    const key = createSecretKey(await readExactly(socket, KEY_BYTES));
    const count = (await readExactly(socket, COUNT_BYTES)).readUInt32BE();
    if (count > DIGESTED_BLOCKS_MAX) throw new Error("too many digests");
    const digests = await readExactly(socket, count * DIGEST_BYTES);
    await pipeline(changedBlocks(file, key, digests), socket.resume());
  } finally {
    await file.close();
  }
}

async function* changedBlocks(file: FileHandle, key: KeyObject, digests: Buffer): AsyncGenerator<Buffer> {
  const isChanged = ({ index, digest }: Block) =>
    !digest.equals(digests.subarray(index * DIGEST_BYTES, (index + 1) * DIGEST_BYTES));
  for await (const blocks of readBlocks(file, key)) {
    const records = blocks
      .filter(isChanged)
      .flatMap(({ index, bytes, digest }) => [encodeCount(index), encodeCount(bytes.length), digest, bytes]);
    if (records.length > 0) yield Buffer.concat(records);
  }
  yield Buffer.alloc(HEADER_BYTES);
}

type Connect = (path: string) => Promise<Duplex>;

interface Digests {
  /** The inode and change time of the copy for which they were computed. */
  readonly version: string;
  readonly bytes: Buffer;
}

/** The target's side, for one volume. */
export class LargeFileCopies {
  readonly #dir: string;
  readonly #key = createSecretKey(randomBytes(KEY_BYTES));
  #digests = new Map<string, Digests>();

  constructor(dir: string) {
    this.#dir = dir;
  }

  /** Computes the digests that `update` needs. */
  async prepare(files: readonly LargeFile[], signal: AbortSignal): Promise<void> {
    const current = new Map<string, Digests>();
    let blocks = 0;
    for (const { path } of files)
      await this.#withCopy(path, async (copy, size) => {
        blocks += size / BLOCK_BYTES;
        if (blocks <= DIGESTED_BLOCKS_MAX) current.set(path, await this.#digestsOf(path, copy, signal));
      });
    this.#digests = current;
  }

  /** Gives the copies their sources' content and modification time. Returns their paths; the rest is left to rsync. */
  async update(files: readonly LargeFile[], connect: Connect, signal: AbortSignal): Promise<Set<string>> {
    const updated = new Set<string>();
    for (const file of files) {
      // A task may have removed the file. Any other cause fails rsync too, which reports it.
      if (await this.#updateOne(file, connect, signal).catch(() => false)) updated.add(file.path);
      signal.throwIfAborted();
    }
    return updated;
  }

  #updateOne({ path, size, modifiedAt }: LargeFile, connect: Connect, signal: AbortSignal): Promise<boolean> {
    return this.#withCopy(path, async (copy) => {
      const { bytes } = await this.#digestsOf(path, copy, signal);
      this.#digests.delete(path);
      const socket = await connect(path);
      socket.write(Buffer.concat([this.#key.export(), encodeCount(bytes.length / DIGEST_BYTES), bytes]));
      await writeBlocks(socket, copy, this.#key).finally(() => socket.destroy());
      await copy.truncate(size);
      await setModificationTime(copy, modifiedAt);
    });
  }

  async #withCopy(path: string, use: (copy: FileHandle, size: number) => Promise<void>): Promise<boolean> {
    const copy = await openPlainFile(this.#dir, path, constants.O_RDWR);
    if (copy === undefined) return false;
    try {
      const { size } = await copy.stat();
      if (size > DIGESTED_BLOCKS_MAX * BLOCK_BYTES) return false;
      await use(copy, size);
      return true;
    } finally {
      await copy.close();
    }
  }

  async #digestsOf(path: string, copy: FileHandle, signal: AbortSignal): Promise<Digests> {
    const { ino, ctimeNs } = await copy.stat({ bigint: true });
    const [version, known] = [`${ino} ${ctimeNs}`, this.#digests.get(path)];
    if (known?.version === version) return known;
    const parts: Buffer[] = [];
    for await (const blocks of readBlocks(copy, this.#key)) {
      signal.throwIfAborted();
      parts.push(Buffer.concat(blocks.map(({ digest }) => digest)));
    }
    return { version, bytes: Buffer.concat(parts) };
  }
}

async function writeBlocks(socket: Duplex, copy: FileHandle, key: KeyObject): Promise<void> {
  for (;;) {
    const header = await readExactly(socket, HEADER_BYTES);
    const [index, length] = [header.readUInt32BE(), header.readUInt32BE(COUNT_BYTES)];
    if (length === 0) return;
    const bytes = await readExactly(socket, Math.min(length, BLOCK_BYTES));
    if (!digestOf(key, bytes).equals(header.subarray(2 * COUNT_BYTES)))
      throw new Error("a block arrived damaged");
    // A write is short if the disk is full, and only the next one reports that.
    for (let done = 0; done < length;)
      done += (await copy.write(bytes, done, length - done, index * BLOCK_BYTES + done)).bytesWritten;
  }
}

/** rsync compares nanoseconds, and Node sets only microseconds. */
async function setModificationTime(file: FileHandle, seconds: string): Promise<void> {
  // If this fails, rsync compares the file itself.
  await run(["touch", "-m", "-d", `@${seconds}`, "/proc/self/fd/3"], { fd: file.fd }).catch(() => undefined);
}

function encodeCount(count: number): Buffer {
  const bytes = Buffer.alloc(COUNT_BYTES);
  bytes.writeUInt32BE(count);
  return bytes;
}

function readExactly(socket: Duplex, length: number): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const attempt = () => {
      const bytes: Buffer | null = length === 0 ? Buffer.alloc(0) : socket.read(length);
      if (bytes === null && !socket.destroyed && !socket.readableEnded) return;
      socket.off("readable", attempt).off("close", attempt).off("end", attempt);
      if (bytes?.length === length) resolve(bytes);
      else reject(new Error("the connection between the agents ended early"));
    };
    socket.on("readable", attempt).on("close", attempt).on("end", attempt);
    attempt();
  });
}
