// Lists the connected agents through the API, which costs a fraction of a CLI process.
import type { SetupCluster } from "../../machines/setup-cluster.ts";

const CURL = "curl -fsSL -m 5 --cacert $TEPUI_CA --cert $TEPUI_CERT --key $TEPUI_KEY";

/** Returns their hostnames. The first master must be reachable. */
export async function activeAgents({ workstation, admin }: SetupCluster): Promise<readonly string[]> {
  const json = await workstation.run(`${CURL} https://10.0.0.1:5050/slaves`, { env: admin });
  const agents: readonly { hostname: string; active: boolean }[] = JSON.parse(json).slaves;
  return agents.filter(({ active }) => active).map(({ hostname }) => hostname);
}
