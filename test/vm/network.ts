// Checks the cluster network with Debian 13's kernel modules and nftables.
import { deployApp, inContainer, request, SERVICES, sleeperPid } from "./cluster.ts";
import type { Guest } from "./guest.ts";

const SLEEPER = 300_001;

export async function checkVirtualAddress(guest: Guest): Promise<void> {
  const onNetwork = { ...inContainer, networks: [{ name: "cluster" }] };
  await deployApp(guest, "/shop/api", { cmd: "echo api > index.html; httpd -f -p 80", ...onNetwork });
  const cmd = `until wget -qO- http://api/ | grep -q api; do sleep 5; done; sleep ${SLEEPER}`;
  await deployApp(guest, "/shop/client", { cmd, ...onNetwork });
  await sleeperPid(guest, SLEEPER);
  await request(guest, "DELETE", `${SERVICES}/v2/groups/shop?force=true`);
}
