// Makes NetworkPolicies fail closed. Routing rules, which no firewall reload touches, discard each forwarded packet from
// or to a pod's address unless the policy table has marked it.
import { ipv4ToNumber } from "../../../../kernel/cidr.ts";
import { runWithInput } from "../commands.ts";
import { cidrsOf, merge } from "./ranges.ts";

/** portmap uses 0x2000, kube-proxy 0x4000 and the agent the top 12 bits. */
export const POLICY_MARK = "0x1000";

/** Every rule has this selector, which also distinguishes them from other programs' rules. */
const UNMARKED = `fwmark 0/${POLICY_MARK}`;
/** The priorities directly before the agent's. */
const [OWN, DISCARD, END] = [71, 72, 73];

/** Idempotent. */
export async function ensureGuard(addresses: readonly string[]): Promise<void> {
  const blocks = merge(addresses.map(ipv4ToNumber).map((each) => [each, each])).flatMap(cidrsOf);
  const rules = [
    `priority ${END} ${UNMARKED} nop`,
    // The host's own packets.
    `priority ${OWN} ${UNMARKED} iif lo goto ${END}`,
    ...["from", "to"].flatMap((side) =>
      blocks.map((block) => `priority ${DISCARD} ${UNMARKED} ${side} ${block} blackhole`),
    ),
  ];
  // systemd-networkd removes the rules of other programs unless their protocol is `kernel`.
  const commands = rules.map((rule) => `rule add ${rule} protocol kernel\n`);
  await runWithInput("ip -force -batch -", commands.join("")).catch((error: Error) => {
    if (error.message.replaceAll(/.*File exists|Command failed.*/g, "").trim() !== "") throw error;
  });
}

/** Idempotent. */
export function removeGuard(): Promise<void> {
  const commands = [DISCARD, OWN, END].map((priority) => `ip rule flush priority ${priority} ${UNMARKED}`);
  return runWithInput(commands.join(" && "), "");
}
