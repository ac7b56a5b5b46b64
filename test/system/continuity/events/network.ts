// What other programs and administrators do to a host's network.
import { setTimeout as sleep } from "node:timers/promises";
import { pick } from "../../../../src/kernel/random.ts";
import { expectIsolation } from "../isolation.ts";
import { isOfBank, recovered } from "../probe.ts";
import { type Event, isNamed, type World } from "./event.ts";

const ROUNDS = 12;

/** Runs a script on all servers while containers keep trying to reach the other namespace. */
async function underWatch({ cluster, probe: { witnesses } }: World, script: string): Promise<void> {
  const change = sleep(500).then(() =>
    Promise.all(cluster.servers.map((each) => each.run(`set -e\n${script}`))),
  );
  await Promise.all([change, expectIsolation(witnesses.filter(isOfBank), witnesses, ROUNDS)]);
}

export const flushFirewall: Event = async (world) => {
  await underWatch(world, "echo 'flush ruleset' | nft -f -");
};

const TOOLS = {
  iptables: { save: "iptables-save > saved-rules", restore: "iptables-restore < saved-rules" },
  nft: { save: "{ echo flush ruleset; nft list ruleset; } > saved-rules", restore: "nft -f saved-rules" },
};

/** The saved rules lead the published port and the virtual address to a container that no longer exists. */
export function restoreFirewall(tool: keyof typeof TOOLS): Event {
  return async (world) => {
    const { cluster, probe } = world;
    for (const server of cluster.servers) await server.run(TOOLS[tool].save);
    await cluster.shop.run("tepui service restart shop/db");
    await probe.run(isNamed("shop/db"));
    await underWatch(world, TOOLS[tool].restore);
  };
}

export const resetSysctls: Event = (world: World) => underWatch(world, "sysctl -q net.ipv4.ip_forward=0");

export const resetLinks: Event = async (world) => {
  const resets = ["ip link set tepui-vxlan down; ip link set tepui-vxlan up", "ip link delete tepui-vxlan"];
  await underWatch(world, pick(world.random, resets));
};

/** The later events run on the encrypted network. */
export const encryptNetwork: Event = async ({ cluster }) => {
  await recovered(() => cluster.asAdmin("tepui network encryption on"));
};
