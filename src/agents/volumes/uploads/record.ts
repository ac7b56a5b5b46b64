// What was uploaded into a volume. The record is a file in the volume, so moves and backups include it. A task that mounts
// the whole volume can change it, so its paths are only looked up.
import { readFile, rename, rm, writeFile } from "node:fs/promises";
import { UPLOAD_RECORD_BYTES_MAX } from "../../../contract/uploads/limits.ts";
import { FileError } from "../../files/file-error.ts";
import { type FileTree, hostPath, type TreeNode } from "../../files/file-tree.ts";

const FILE = "uploads.json";

export interface Uploaded {
  /** Empty while the upload is incomplete, and after the client has removed the file. */
  readonly stamp: string;
  /** The content that an upload may replace; see digests.ts. */
  readonly digest: string;
  /** The client's version, if the volume did not get it from an upload. An upload may replace that content too. */
  readonly clientDigest?: string | undefined;
  readonly mode?: number;
  readonly isKept?: true;
}

export interface UploadRecord {
  readonly paths: Map<string, Uploaded>;
  /** The directories that have received files, and therefore never become a task's. */
  readonly directories: Set<string>;
}

export function readRecord(tree: FileTree, root: TreeNode): Promise<UploadRecord> {
  return tree.withChild(root, FILE, async (node) => {
    if (node === undefined) return { paths: new Map(), directories: new Set() };
    const isUsable = node.stats.isFile() && node.stats.size <= UPLOAD_RECORD_BYTES_MAX;
    const text = isUsable ? await readFile(hostPath(node), "utf8") : "";
    try {
      const { paths, directories } = JSON.parse(text);
      return { paths: new Map(paths), directories: new Set(directories) };
    } catch {
      throw new FileError(
        409,
        `${FILE} in the volume is damaged: delete it, and all files are kept as they are`,
      );
    }
  });
}

export async function writeRecord(root: TreeNode, { paths, directories }: UploadRecord): Promise<void> {
  const text = JSON.stringify({ paths: [...paths], directories: [...directories] });
  if (Buffer.byteLength(text) > UPLOAD_RECORD_BYTES_MAX)
    throw new FileError(413, "the volume has too many uploaded files (UPLOAD_RECORD_BYTES_MAX)");
  const temporary = hostPath(root, `${FILE}.new`);
  await rm(temporary, { force: true });
  await writeFile(temporary, text, { flag: "wx", mode: 0o600, flush: true });
  await rename(temporary, hostPath(root, FILE));
}
