// The on-disk record of a container's network, one directory per container. It is written before setup starts.

import { mkdir, readdir, readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import type { DelegatedNetwork } from "../../contract/container-options/delegated-network.ts";
import type { JoinedNetwork } from "../../contract/container-options/network-types.ts";
import { replaceFile } from "../../files/replace.ts";
import type { TaskScope } from "../../kernel/namespaced-names.ts";
import { orElse } from "../expected-errors.ts";
import type { Attachment } from "./attachment.ts";

export interface NetworkRecord {
  readonly version: 1;
  readonly scope?: TaskScope;
  readonly attachments: readonly Attachment[];
  /** The container's name servers if they are the agent or the masters; absent otherwise. */
  nameServers?: readonly string[];
  /** Set when setup is complete. */
  joined?: JoinedNetwork;
  /** For an executor with delegated addresses, which has no attachments. Null until setup is complete. */
  readonly delegated?: DelegatedNetwork | null;
}

const FILE = "network.json";

export async function readRecord(dir: string): Promise<NetworkRecord | null> {
  const text = await readFile(join(dir, FILE), "utf8").catch(orElse(null, "ENOENT"));
  return text === null ? null : (JSON.parse(text) as NetworkRecord);
}

/** Atomic and durable, because IPAM plugins also persist their address leases. */
export async function writeRecord(dir: string, record: NetworkRecord): Promise<void> {
  await mkdir(dir, { recursive: true, mode: 0o755 });
  await replaceFile(join(dir, FILE), JSON.stringify(record), { mode: 0o600 });
}

export async function removeRecord(dir: string): Promise<void> {
  await rm(dir, { recursive: true, force: true });
}

export async function recordedOwners(dir: string): Promise<readonly string[]> {
  return await readdir(dir).catch(orElse([], "ENOENT"));
}
