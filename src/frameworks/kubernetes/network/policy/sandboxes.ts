// Reads the addresses of a node's pods from libcni's cache. containerd writes it before it starts a pod's containers,
// whereas the kubelet reports the address only afterwards.
import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { hasCode } from "../../../../kernel/errors.ts";

export interface Sandbox {
  /** The pod's UID. */
  readonly uid: string;
  readonly address: string;
  /** The host's end of the veth pair. */
  readonly device: string;
}

interface CachedResult {
  readonly cniArgs?: readonly (readonly [name: string, value: string])[];
  readonly result?: {
    readonly interfaces?: readonly { readonly name: string; readonly sandbox?: string }[];
    readonly ips?: readonly { readonly address: string }[];
  };
}

/** Omits a file that is being written or removed. */
export async function readSandboxes(directory: string): Promise<readonly Sandbox[]> {
  const names = (await readdir(directory)).filter((name) => name.endsWith("-eth0"));
  const sandboxes = await Promise.all(
    names.map(async (name) => {
      try {
        return sandboxOf(JSON.parse(await readFile(join(directory, name), "utf8")));
      } catch (error) {
        if (error instanceof SyntaxError || hasCode(error, "ENOENT")) return [];
        throw error;
      }
    }),
  );
  return sandboxes.flat();
}

function sandboxOf({ cniArgs, result }: CachedResult): readonly Sandbox[] {
  const uid = cniArgs?.find(([name]) => name === "K8S_POD_UID")?.[1];
  const address = result?.ips?.[0]?.address.split("/")[0];
  const device = result?.interfaces?.find(({ sandbox }) => !sandbox)?.name;
  return uid && address && device ? [{ uid, address, device }] : [];
}
