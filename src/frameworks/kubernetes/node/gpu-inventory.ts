// Follows the agent's GPU inventory, which the agent keeps in a file.
import { readFile } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";
import type { AgentGpus } from "../../../contract/executor-labels.ts";
import { GPUS_POLL_MS } from "./limits.ts";

export async function currentGpus(last: AgentGpus): Promise<AgentGpus> {
  if (last.file === undefined) return last;
  return await readFile(last.file, "utf8")
    .then((text): AgentGpus => JSON.parse(text))
    .catch(() => last);
}

/** Resolves when the agent has GPUs, or with undefined after the signal. */
export async function waitForGpus(initial: AgentGpus, signal: AbortSignal): Promise<AgentGpus | undefined> {
  while (!signal.aborted) {
    const gpus = await currentGpus(initial);
    if (gpus.devices.length > 0) return gpus;
    await sleep(GPUS_POLL_MS, undefined, { signal }).catch(() => undefined);
  }
  return undefined;
}
