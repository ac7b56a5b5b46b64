// What the steps of `tepui rotate` have in common.
import { setTimeout as sleep } from "node:timers/promises";
import type { ClusterPlan } from "../../../host/setup/machines.ts";
import type { OperatorFlags } from "../../flags/client-settings.ts";
import type { ChangedFiles } from "./setup-steps.ts";

const POLL_MS = 1_000;

export interface Rotation {
  /** The setup directory as the user typed it, and its absolute path. */
  readonly name: string;
  readonly dir: string;
  readonly plan: ClusterPlan;
  readonly client: OperatorFlags;
  readonly force: boolean;
}

/** `next` are the lines that say what to do after the files are copied. */
export type RotationStep = (
  rotation: Rotation,
) => Promise<ChangedFiles & { readonly next: readonly string[] }>;

/** @throws Error that lists the obstacles that remain at the timeout */
export async function waitUntilReady(
  { client }: Rotation,
  findObstacles: () => Promise<readonly string[]>,
  advice: string,
): Promise<void> {
  const deadline = performance.now() + client.timeout * 1_000;
  for (;;) {
    const obstacles = await findObstacles();
    if (obstacles.length === 0) return;
    if (performance.now() > deadline)
      throw new Error(
        ["the cluster is not ready for this step:", ...obstacles.map((each) => `  ${each}`), advice].join(
          "\n",
        ),
      );
    await sleep(POLL_MS);
  }
}
