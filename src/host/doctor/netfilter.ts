// Loads the kinds of iptables rules that containers need, in a temporary network namespace.
import { MODULES_HINT } from "../../agents/networks/firewall.ts";
import { type Finding, finding, type Status } from "./finding.ts";
import { isRoot, missingPrograms, readProgram } from "./programs.ts";

/** Each match and target of the agent's chains and of the portmap plugin. */
const RULES = `*filter
-A FORWARD -m conntrack --ctstate DNAT -m comment --comment test -j ACCEPT
COMMIT
*nat
-A PREROUTING -p tcp -m addrtype --dst-type LOCAL -m multiport --dports 1,2 -j MARK --set-xmark 1/1
-A PREROUTING -p tcp --dport 1 -j DNAT --to-destination 127.0.0.1:1
-A POSTROUTING -m mark --mark 1/1 -j MASQUERADE
COMMIT`;

/** The other checks report missing programs and privileges. */
export async function checkNetfilter(severity: Status): Promise<readonly Finding[]> {
  if (!isRoot() || (await missingPrograms(["iptables-restore"])).length > 0) return [];
  const script = 'echo "$0" | PATH=$PATH:/usr/sbin iptables-restore --wait --noflush';
  const result = await readProgram("unshare", ["--net", "sh", "-c", script, RULES]);
  if (result?.ok !== false) return [];
  const message = `iptables-restore cannot load the rules that containers' networks need: ${result.error.replace(/^unshare: /, "")}`;
  return [finding("cni", severity, message, { fix: MODULES_HINT })];
}
