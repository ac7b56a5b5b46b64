// The address leases of the host-local plugin. It names each file after its address, and writes the container id into the
// first line. A lease is taken before a container's rules are added and released after they are removed, so a rule
// whose container has no lease is stale, whichever agent added it.
import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { ipVersionOf } from "../../kernel/address.ts";
import { isObject } from "../../kernel/is-object.ts";
import { orElse } from "../expected-errors.ts";
import type { NetworkConfiguration } from "./configurations.ts";

export const DEFAULT_LEASES_DIR = "/var/lib/cni/networks";

export interface Lease {
  readonly address: string;
  readonly holder: string;
  readonly file: string;
}

/** @param dir the directory of one network */
export async function readLeases(dir: string): Promise<readonly Lease[]> {
  const addresses = (await listDirectory(dir)).filter((name) => ipVersionOf(name) === 4);
  return await Promise.all(
    addresses.map(async (address) => {
      const file = join(dir, address);
      const text = await readFile(file, "utf8").catch(orElse("", "ENOENT"));
      return { address, holder: text.split(/\r?\n/)[0] ?? "", file };
    }),
  );
}

/** Null if the network gets its addresses from another plugin. */
export function leasesDirOf({ name, plugins: [first] }: NetworkConfiguration): string | null {
  const ipam = first?.ipam;
  if (!isObject(ipam) || ipam.type !== "host-local") return null;
  return join(
    typeof ipam.dataDir === "string" && ipam.dataDir !== "" ? ipam.dataDir : DEFAULT_LEASES_DIR,
    name,
  );
}

export function listDirectory(dir: string): Promise<readonly string[]> {
  return readdir(dir).catch(orElse([], "ENOENT"));
}
