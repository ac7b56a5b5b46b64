// Encodes the header of a tar entry. It is apart from tar-entry.ts, which loads the tar package only on demand.
import { Header, type HeaderData, Pax } from "tar";
import { TAR_BLOCK_BYTES } from "./tar-entry.ts";

/** Includes a pax header if a field does not fit, such as a long name. */
export function tarHeader(data: HeaderData): Buffer {
  const block = Buffer.alloc(TAR_BLOCK_BYTES);
  const needsPax = new Header(data).encode(block);
  return needsPax ? Buffer.concat([new Pax(data).encode(), block]) : block;
}
