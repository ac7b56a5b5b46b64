// `tepui network encryption`: turns WireGuard between the agents on or off, rotates their keys, and shows the progress.

import { setTimeout as sleep } from "node:timers/promises";
import { Command } from "commander";
import { WIREGUARD_PORT } from "../../../contract/cluster-network.ts";
import type { NetworkEncryption } from "../../../contract/network-listing.ts";
import { shownName } from "../../../kernel/agents/name.ts";
import type { EncryptionAction } from "../../../state/network/commands.ts";
import { callLeader, clusterTarget } from "../../client/masters.ts";
import { type OperatorFlags, operatorSettings } from "../../flags/client-settings.ts";
import { withSettings } from "../../flags/settings.ts";
import { tableOf } from "../../output/table.ts";
import { printResult } from "../../output/terminal.ts";

const POLL_MS = 500;
/** How long the command waits for the next stage. WireGuard repeats a handshake every five seconds. */
const STAGE_MS_MAX = 60_000;

const ACTIONS: Readonly<Record<EncryptionAction, string>> = {
  on: "encrypt the traffic between agents with WireGuard, without interrupting it",
  off: "stop encrypting the traffic between agents, without interrupting it",
  rotate: "make every agent replace its WireGuard key; traffic pauses for a few seconds",
};

export function encryptionCommand(): Command {
  const command = new Command("encryption").description("manage the encryption of the cluster network");
  for (const action of ["on", "off", "rotate"] as const)
    command
      .command(action)
      .description(ACTIONS[action])
      .action((flags: OperatorFlags) => change(action, flags));
  command
    .command("status")
    .description("show whether the network is encrypted, and each agent's public key and progress")
    .action(async (flags: OperatorFlags) => show(await fetchStatus(flags), flags));
  for (const subcommand of command.commands) withSettings(subcommand, operatorSettings);
  return command;
}

async function fetchStatus(flags: OperatorFlags): Promise<NetworkEncryption> {
  return await callLeader(clusterTarget(flags), "GET /tepui/v1/network-encryption");
}

async function change(action: EncryptionAction, flags: OperatorFlags): Promise<void> {
  await callLeader(clusterTarget(flags), "POST /tepui/v1/network-encryption", { body: { action } });
  const status = await waitForAgents(flags);
  show(status, flags);
  if (!isSettled(status))
    throw new Error(
      `some agents are not ready; the masters continue when they are. Agents must reach each other on UDP port ${WIREGUARD_PORT}`,
    );
  if (status.target !== (action === "off" ? "off" : "on"))
    throw new Error(`another request has turned encryption ${status.target}`);
}

function isSettled({ stage, target, agents }: NetworkEncryption): boolean {
  return stage === target && agents.every(({ pending }) => pending === null);
}

async function waitForAgents(flags: OperatorFlags): Promise<NetworkEncryption> {
  let status = await fetchStatus(flags);
  let deadline = performance.now() + STAGE_MS_MAX;
  while (!isSettled(status) && performance.now() < deadline) {
    await sleep(POLL_MS);
    const { stage } = status;
    status = await fetchStatus(flags);
    if (status.stage !== stage) deadline = performance.now() + STAGE_MS_MAX;
  }
  return status;
}

function show(status: NetworkEncryption, flags: OperatorFlags): void {
  const { stage, target, agents } = status;
  const summary =
    stage === target ? `Encryption is ${stage}.` : `Encryption is being turned ${target} (stage: ${stage}).`;
  const lines = tableOf(agents, {
    HOSTNAME: shownName,
    "PUBLIC KEY": ({ publicKey }) => publicKey ?? "-",
    STATUS: ({ pending, problem }) =>
      pending ?? (problem === null ? "ready" : `it cannot encrypt: ${problem}`),
  });
  printResult(flags, status, agents.length === 0 ? summary : [summary, "", ...lines]);
}
