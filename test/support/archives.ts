// Builds tar archives entry by entry, including ones that tar(1) would not write.
import { Header, type HeaderData, Pax } from "tar";

export interface TarEntry extends HeaderData {
  readonly path: string;
  readonly content?: string;
}

export function tarOf(entries: readonly TarEntry[]): Buffer {
  const blocks = entries.flatMap(({ content = "", ...fields }) => {
    const size = Buffer.byteLength(content);
    const data = {
      type: "File",
      mode: 0o644,
      uid: 0,
      gid: 0,
      mtime: new Date(1e12),
      size,
      ...fields,
    } as const;
    const [header, body] = [Buffer.alloc(512), Buffer.alloc(Math.ceil(size / 512) * 512)];
    body.write(content);
    return new Header(data).encode(header) ? [new Pax(data).encode(), header, body] : [header, body];
  });
  return Buffer.concat([...blocks, Buffer.alloc(1_024)]);
}
