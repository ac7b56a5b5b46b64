// After its first change, the membership overrides the addresses in `--member`. A master that has moved would run
// without the others ever reaching it, so it does not start.
import { TcpProber } from "../../http/reachability.ts";
import { ipVersionOf } from "../../kernel/address.ts";
import type { Logger } from "../../kernel/ports.ts";
import type { MasterMember } from "../../master/master.ts";
import type { MemberView } from "../../master/members.ts";
import { isOwnAddress } from "../net/host-ip.ts";
import { parseAddressOrThrow } from "../net/tcp-network.ts";

/**
 * Call while the API listens.
 * @throws Error if the recorded address no longer leads to this machine
 */
export async function checkOwnAddress(
  own: MasterMember,
  members: readonly MemberView[],
  logger: Logger,
): Promise<void> {
  const recorded = members.find(({ id }) => id === own.id)?.apiAddress || own.apiAddress;
  const { host } = parseAddressOrThrow(recorded);
  if (host === parseAddressOrThrow(own.apiAddress).host || ipVersionOf(host) === null || isOwnAddress(host))
    return;
  // Behind NAT, the recorded address is not one of the machine's.
  if ((await new TcpProber().probe([recorded])).probes[0]?.error === null) return;
  const moved = `the cluster knows master ${own.id} at ${recorded}, but --member gives ${own.apiAddress}`;
  if (members.length === 1)
    return logger.error("master has moved", {
      reason: `${moved}: record the new address with tepui recover`,
    });
  throw new Error(
    `${moved}. A master's address cannot change: give it the recorded address again, or run tepui members remove ${own.id} and add the machine under a new name`,
  );
}
