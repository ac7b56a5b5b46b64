// All events, by name.
import { fillDisk, wipeWorkDirectory } from "./disks.ts";
import type { Event } from "./event.ts";
import { changeAddress, rotateAuthority, rotateKey } from "./identity.ts";
import { encryptNetwork, flushFirewall, resetLinks, resetSysctls, restoreFirewall } from "./network.ts";
import { failOver, reboot, restartAgents, restartEverything, restartServices } from "./restarts.ts";
import { restoreBackup, stepClocks } from "./time.ts";

export const EVENTS = {
  "restart the agents": restartAgents,
  "restart the services": restartServices,
  "stop everything": restartEverything(["master", "services", "agent"], "SIGTERM"),
  "kill everything": restartEverything(["agent", "services", "master"], "SIGKILL"),
  "kill the leader": failOver,
  "reboot a machine": reboot,
  "restore a backup": restoreBackup,
  "flush the firewall": flushFirewall,
  "restore saved iptables rules": restoreFirewall("iptables"),
  "restore a saved nft ruleset": restoreFirewall("nft"),
  "reset the links": resetLinks,
  "reset the sysctls": resetSysctls,
  "encrypt the network": encryptNetwork,
  "fill a disk": fillDisk,
  "step the clocks": stepClocks,
  "wipe a work directory": wipeWorkDirectory,
  "change an agent's address": changeAddress,
  "rotate the store key": rotateKey,
  "rotate the CA": rotateAuthority,
} satisfies Record<string, Event>;

export type EventName = keyof typeof EVENTS;
