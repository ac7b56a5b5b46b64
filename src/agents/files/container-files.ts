// The interface through which a runtime provides writable layers and the files of its containers.
import { type FileHandle, readFile } from "node:fs/promises";
import { posix } from "node:path";
import type { FileChange, FileSystemId, LayerInfo } from "../../contract/layers/api.ts";
import type { LayerRequest } from "../../contract/layers/request.ts";
import { findAccount } from "../runtimes/accounts.ts";
import { MAX_ACCOUNT_FILE_BYTES } from "../runtimes/limits.ts";
import { FileError } from "./file-error.ts";
import { type FileTree, hostPath, type Owner } from "./file-tree.ts";

/**
 * A layer belongs to a principal, a framework name and the namespace of a role. The framework's id is no part of that,
 * so a framework that has lost its id keeps its layers.
 */
export interface LayerOwner extends Pick<LayerInfo, "frameworkId" | "frameworkName" | "principal" | "role"> {
  /** The framework's user, for ACLs. */
  readonly user: string;
}

export interface LayerSpec extends LayerRequest {
  readonly owner: LayerOwner;
}

export type Layer = LayerInfo & LayerOwner;

/** What file operations need to know about a container. */
export interface FileSettings {
  /** In the format of an image's `User`; empty by default. */
  readonly user: string;
  readonly workingDir: string;
  /** The workload policy forbids root, so an upload must not create files of other users. */
  readonly isRootDenied: boolean;
  readonly hasHostMounts: boolean;
  /** The mount points of shared storage. */
  readonly storagePaths?: readonly string[];
  /** The volumes and host paths of a layer. A source has no symlinks. */
  readonly mounts?: readonly { readonly source: string; readonly target: string }[];
}

/** The methods reject with a FileError. Operations on one layer run one at a time, and delay its next launch. */
export interface ContainerFiles {
  list(): Promise<readonly Layer[]>;
  find(id: string): Promise<Layer | undefined>;
  size(id: string): Promise<number>;
  /** Idempotent. */
  remove(id: string): Promise<void>;
  changes(id: string): Promise<readonly FileChange[]>;
  /** Passes the layer to `send` as the uncompressed archive of an OCI image layer. */
  readDiff(id: string, send: (archive: AsyncIterable<Uint8Array>) => Promise<void>): Promise<void>;
  applyDiff(id: string, archive: FileHandle): Promise<void>;
  /** Replaces the content of a running container's secret or config file. @param index of the mount in its spec */
  rewriteSecret(container: string, index: number, content: Uint8Array): Promise<void>;
  withTree<T>(id: FileSystemId, use: (tree: FileTree, settings: FileSettings) => Promise<T>): Promise<T>;
}

/** Normalizes a path, but keeps a final `/` or `/.`, which changes its meaning. */
export function absolutePath({ workingDir }: FileSettings, path: string): string {
  const suffix = /\/\.?$/.exec(path)?.[0] ?? "";
  return `${posix.resolve("/", workingDir, path)}${suffix}`.replace("//", "/");
}

/** Returns undefined if the container has no configured user. */
export async function containerUser(tree: FileTree, { user }: FileSettings): Promise<Owner | undefined> {
  if (user === "") return undefined;
  const [passwd, group] = [await readAccounts(tree, "/etc/passwd"), await readAccounts(tree, "/etc/group")];
  const account = findAccount(user, `${passwd}\nroot:x:0:0`, group);
  if (account === undefined) throw new FileError(400, `the container has no user "${user}"`);
  return { uid: account.uid, gid: account.gid };
}

async function readAccounts(tree: FileTree, path: string): Promise<string> {
  const { node, missing } = await tree.locate(`${path}/`);
  try {
    const { stats, isHidden } = node;
    const isUsable =
      missing.length === 0 && stats.isFile() && !isHidden && stats.size <= MAX_ACCOUNT_FILE_BYTES;
    return isUsable ? await readFile(hostPath(node), "latin1") : "";
  } finally {
    await node.handle.close();
  }
}
