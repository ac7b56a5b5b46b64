// `tepui agents gpus`, `withdraw-gpu` and `return-gpu`. Each agent has its own inventory, so the commands ask the agents.
import { GPU_PATHS, type GpuListing, type ListedGpu } from "../../../contract/devices/gpu-api.ts";
import { credentialsFor, queryAgent } from "../../client/agents.ts";
import { AccessDeniedError, expectOk, request } from "../../client/http.ts";
import type { OperatorFlags } from "../../flags/client-settings.ts";
import { tableOf } from "../../output/table.ts";
import { printNotice, printResult } from "../../output/terminal.ts";

const MEMBER_HINT =
  "tepui agents list shows the number and type of GPUs, and tepui why NAME shows the withdrawn GPUs that a workload waits for";
const NO_GPUS = [
  "The agent has no GPUs.",
  "An agent with containerd finds them in CDI specs. For NVIDIA, run on its machine: nvidia-ctk cdi generate --output=/var/run/cdi/nvidia.yaml",
];

export interface GpuFlags extends OperatorFlags {
  readonly reason?: string;
}

/** @param agent `host:port` */
export async function listGpus(agent: string, flags: GpuFlags): Promise<void> {
  printListing(await fetchListing(agent), flags);
}

export async function changeGpu(
  agent: string,
  action: "withdraw" | "return",
  gpu: string,
  flags: GpuFlags,
): Promise<void> {
  // The right to change a GPU does not include the right to list them.
  const before = action === "return" ? await fetchListing(agent).catch(() => undefined) : undefined;
  const query = new URLSearchParams({ gpu, reason: flags.reason ?? "" });
  const listing = await queryAgent(agent, `${GPU_PATHS[action]}?${query}`, {});
  if (before !== undefined && withdrawals(before) === withdrawals(listing as GpuListing))
    printNotice(`nothing changed: no operator had withdrawn GPU ${gpu}`);
  printListing(listing as GpuListing, flags);
}

function withdrawals({ gpus }: GpuListing): string {
  return JSON.stringify(gpus.map(({ withdrawn }) => withdrawn));
}

async function fetchListing(agent: string): Promise<GpuListing> {
  const response = await request(`http://${agent}${GPU_PATHS.list}`, {
    credentials: await credentialsFor(agent),
  });
  if (response.status === 403) throw new AccessDeniedError(`${response.text.trim()}. ${MEMBER_HINT}`);
  return JSON.parse(expectOk(response));
}

function printListing(listing: GpuListing, flags: GpuFlags): void {
  const { gpus, notices } = listing;
  const isMeasured = gpus.some(({ usage }) => usage !== undefined);
  const lines = tableOf(gpus, {
    GPU: ({ name }) => name ?? "(absent)",
    ID: ({ id }) => id,
    "DETECTED TYPE": ({ type }) => type ?? "-",
    UTILIZATION: isMeasured && (({ usage }) => (usage ? `${Math.round(usage.utilization * 100)}%` : "-")),
    "MEMORY (MIB)":
      isMeasured && (({ usage }) => (usage ? `${usage.memoryUsedMb} / ${usage.memoryTotalMb}` : "-")),
    STATE: stateOf,
  });
  const warnings = notices.map((notice) => `Warning: ${notice}`);
  printResult(flags, listing, [...(gpus.length === 0 ? NO_GPUS : lines), ...warnings]);
}

function stateOf({ isInUse, withdrawn }: ListedGpu): string {
  if (withdrawn === null) return isInUse ? "in use" : "free";
  return `${isInUse ? "in use, then not" : "not"} offered: ${withdrawn}`;
}
