// Checks that an agent can join the cluster network, and that the host has the state that the agent has set up.
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { findFaults } from "../../agents/cluster-network/inspection.ts";
import { readSavedTable } from "../../agents/cluster-network/journal.ts";
import {
  findMissingRequirement,
  findRouteCollision,
  findUnsupportedRule,
  firstLine,
} from "../../agents/cluster-network/requirements.ts";
import type { NetworkConfig } from "../../contract/cluster-network.ts";
import { whyDisabled } from "../containers/cluster-network.ts";
import { DEFAULT_PLUGINS } from "../containers/networks.ts";
import type { AgentRuntime, Daemon } from "./daemon.ts";
import { type Finding, finding, orOk } from "./finding.ts";
import { installCommand, isRoot, missingPrograms } from "./programs.ts";

const RECHECKS = 3;
const RECHECK_MS = 700;
const PACKAGES = ["nftables", "iproute2", "iptables", "containernetworking-plugins"];

/** Why the daemon's settings rule out the cluster network, or null. */
export function whyNotJoining({ runtime, advertisedHost, masterApis }: Daemon): string | null {
  if (runtime === null) return "the daemon is not an agent";
  return whyDisabled({ ip: advertisedHost ?? "", masters: masterApis, networks: runtime.networks });
}

/** The ranges that the masters last sent to the agent; null before its first registration. */
export async function clusterNetworkOf({ dataDirectory }: Daemon): Promise<NetworkConfig | null> {
  return dataDirectory === null
    ? null
    : (await readSavedTable(join(dataDirectory, "cluster-network"))).config;
}

/** Omits what the agent is just changing or repairing. */
async function findLastingFaults(dataDirectory: string): Promise<readonly string[]> {
  const find = async () =>
    findFaults(await readSavedTable(join(dataDirectory, "cluster-network"))).catch((error: unknown) => [
      firstLine(error),
    ]);
  let faults = await find();
  for (let i = 0; i < RECHECKS && faults.length > 0; i++) {
    await sleep(RECHECK_MS);
    const again = await find();
    faults = faults.filter((fault) => again.includes(fault));
  }
  return faults;
}

/** An agent works without the network, so only the faults of a network that is in use are failures. */
export async function checkClusterNetwork(
  daemon: Daemon,
  { networks }: AgentRuntime,
): Promise<readonly Finding[]> {
  const reason = whyNotJoining(daemon);
  if (reason !== null) return [finding("network", "ok", `the cluster network is not used: ${reason}`)];
  const findings: Finding[] = [];
  const warn = (problem: string, remedy: Pick<Finding, "fix" | "commands">) =>
    findings.push(finding("network", "warning", problem, remedy));
  const missing =
    (await findMissingRequirement([...new Set([...networks.plugins, ...DEFAULT_PLUGINS])])) ??
    (isRoot() ? await findUnsupportedRule() : null);
  if (missing !== null)
    warn(`the agent cannot join the cluster network: ${missing}`, {
      commands: [await installCommand(PACKAGES)],
    });
  if ((await missingPrograms(["conntrack"])).length > 0)
    warn("conntrack is not installed, so flows outlive the backends and containers that have been removed", {
      commands: [await installCommand(["conntrack"])],
    });
  const config = await clusterNetworkOf(daemon);
  const collision = config === null ? null : await findRouteCollision(config);
  if (collision !== null) warn(collision, { fix: "Remove the route, or give the masters another range." });
  if (missing === null && isRoot() && daemon.dataDirectory !== null) {
    const fix = "A running agent repairs this. Start it, or see its reason in tepui network ls.";
    for (const fault of await findLastingFaults(daemon.dataDirectory))
      findings.push(finding("network", "failure", fault, { fix }));
  }
  return orOk(findings, "network", "the host has what the cluster network needs");
}
