// Builds archives that ordinary tools would not create, with arbitrary entry names and link targets.
import { crc32 } from "node:zlib";
import { Header } from "tar";

export interface Entry {
  readonly path: string;
  readonly text?: string;
  readonly type?: "File" | "Directory" | "SymbolicLink" | "Link" | "CharacterDevice";
  readonly target?: string;
  readonly mode?: number;
}

const BLOCK = 512;

export function tarOf(entries: readonly Entry[]): Buffer {
  const blocks = entries.flatMap(({ path, text = "", type = "File", target, mode = 0o644 }) => {
    const content = Buffer.from(text);
    const header = new Header({ path, type, mode, size: content.length, mtime: new Date(1_000_000_000_000) });
    if (target !== undefined) header.linkpath = target;
    const head = Buffer.alloc(BLOCK);
    header.encode(head, 0);
    return [head, content, Buffer.alloc((BLOCK - (content.length % BLOCK)) % BLOCK)];
  });
  return Buffer.concat([...blocks, Buffer.alloc(2 * BLOCK)]);
}

const UNIX = 3 << 8;
const JANUARY_1980 = 0x21;
const TYPES = { File: 0o100000, Directory: 0o040000, SymbolicLink: 0o120000 };

/** Builds an uncompressed zip archive. */
export function zipOf(entries: readonly Entry[]): Buffer {
  const bodies: Buffer[] = [];
  const directory: Buffer[] = [];
  let offset = 0;
  for (const { path, text = "", type = "File", target, mode = 0o644 } of entries) {
    const name = Buffer.from(path);
    const content = Buffer.from(target ?? text);
    const sizes = Buffer.alloc(16);
    sizes.writeUInt32LE(crc32(content), 0);
    sizes.writeUInt32LE(content.length, 4);
    sizes.writeUInt32LE(content.length, 8);
    sizes.writeUInt16LE(name.length, 12);
    const local = Buffer.from("504b030414000000000000002100", "hex");
    bodies.push(local, sizes, name, content);
    const central = Buffer.alloc(46);
    central.write("504b0102", 0, "hex");
    central.writeUInt16LE(UNIX | 20, 4);
    central.writeUInt16LE(20, 6);
    central.writeUInt16LE(JANUARY_1980, 14);
    sizes.copy(central, 16, 0, 14);
    const kind = type in TYPES ? TYPES[type as keyof typeof TYPES] : 0;
    central.writeUInt32LE(((kind | mode) << 16) >>> 0, 38);
    central.writeUInt32LE(offset, 42);
    directory.push(central, name);
    offset += local.length + sizes.length + name.length + content.length;
  }
  const size = Buffer.concat(directory).length;
  const end = Buffer.alloc(22);
  end.write("504b0506", 0, "hex");
  end.writeUInt16LE(entries.length, 8);
  end.writeUInt16LE(entries.length, 10);
  end.writeUInt32LE(size, 12);
  end.writeUInt32LE(offset, 16);
  return Buffer.concat([...bodies, ...directory, end]);
}
