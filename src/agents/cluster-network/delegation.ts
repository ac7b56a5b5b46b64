// Reserves addresses of the agent's subnet for an executor that starts containers itself. The agent holds their leases in
// its own IPAM directory, and the executor's CNI configuration assigns only these addresses. They are therefore members
// of the executor's network before a container has them, and never belong to another namespace in between.

import { mkdir, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import type { DelegatedNetwork } from "../../contract/container-options/delegated-network.ts";
import { numberToIpv4 } from "../../kernel/cidr.ts";
import { hasCode } from "../../kernel/errors.ts";
import { parseSubnet } from "../networks/default-bridge.ts";
import { readLeases } from "../networks/leases.ts";
import { removePortmapRules } from "../networks/port-mappings.ts";
import { findPlugin, runOrThrow, runProgram } from "../networks/programs.ts";
import { delegatedLeases } from "../networks/stale-state.ts";
import { CNI_NETWORK, cniConfiguration, gatewayOf, type Layout } from "./layout.ts";
import { VXLAN_DEVICE } from "./limits.ts";

/** The agent's side of the network, once it is set up. */
export interface PreparedHost {
  readonly layout: Layout;
  readonly mtu: number;
  readonly leasesDir: string;
}

export interface Delegate {
  /** The executor's container id. */
  readonly owner: string;
  /** For its CNI configuration and its own leases. */
  readonly dir: string;
  readonly pluginDirs: readonly string[];
}

/** `hostAddress` and `nameServer`. */
export const HOST_ADDRESSES = 2;

/** After a failure, call `revokeAddresses`. */
export async function delegateAddresses(
  { layout, mtu, leasesDir }: PreparedHost,
  { owner, dir, pluginDirs }: Delegate,
  count: number,
): Promise<DelegatedNetwork> {
  const leased = await lease(leasesDir, layout.subnet, owner, count + HOST_ADDRESSES);
  const [hostAddress = "", nameServer = "", ...descending] = leased;
  const addresses = descending.toReversed();
  // The host's connections to one of these addresses have it as their source, which tells the name server who asks.
  for (const address of [hostAddress, nameServer])
    await runOrThrow(["ip", "address", "replace", `${address}/32`, "dev", "lo", "scope", "host"]);
  const { name, versions, plugins } = cniConfiguration(layout, {
    mtu,
    leasesDir: join(dir, "leases"),
    hasPortMappings: true,
    only: addresses,
  });
  const cniConfigDir = join(dir, "cni");
  const cniCacheDir = join(dir, "cni-cache");
  await mkdir(cniConfigDir, { recursive: true });
  await mkdir(cniCacheDir, { mode: 0o700 });
  await writeFile(
    join(cniConfigDir, `${name}.conflist`),
    JSON.stringify({ cniVersion: versions[0], name, plugins }),
  );
  const cniPluginDir = dirname(await findPlugin("ptp", pluginDirs));
  const { range } = layout;
  return {
    cniConfigDir,
    cniPluginDir,
    cniCacheDir,
    addresses,
    hostAddress,
    nameServer,
    range,
    device: VXLAN_DEVICE,
  };
}

/** Removes the rules that the executor's containers have left, and the host's addresses. The leases remain. Idempotent. */
export async function revokeAddresses(leasesDir: string, delegate: Delegate): Promise<void> {
  for (const { address, holder } of await delegatedLeases(delegate.dir)) {
    const result = { cniVersion: "0.4.0", ips: [{ version: "4", address: `${address}/32` }] };
    await removePortmapRules(CNI_NETWORK, holder, delegate.pluginDirs, result);
  }
  const own = (await readLeases(join(leasesDir, CNI_NETWORK))).filter(
    ({ holder }) => holder === delegate.owner,
  );
  // `-force` continues after the addresses that the host does not have.
  const commands = own.map(({ address }) => `address delete ${address}/32 dev lo\n`);
  await runProgram(["ip", "-force", "-batch", "-"], {}, commands.join(""));
}

/** Takes the highest free addresses. Like host-local, it creates each lease file exclusively. */
async function lease(leasesDir: string, subnet: string, owner: string, count: number): Promise<string[]> {
  const dir = join(leasesDir, CNI_NETWORK);
  await mkdir(dir, { recursive: true });
  const { address: start, prefix } = parseSubnet(subnet);
  const leased: string[] = [];
  for (let next = start + 2 ** (32 - prefix) - 2; leased.length < count; next--) {
    const address = numberToIpv4(next);
    if (address === gatewayOf(subnet))
      throw new Error(
        `the executor needs ${count} addresses, but only ${leased.length} of ${subnet} are free`,
      );
    try {
      await writeFile(join(dir, address), `${owner}\r\ndelegated`, { flag: "wx" });
      leased.push(address);
    } catch (error) {
      if (!hasCode(error, "EEXIST")) throw error;
    }
  }
  return leased;
}
