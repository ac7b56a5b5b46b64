// Starts the move of a named volume and follows it to its end.

import { setTimeout as sleep } from "node:timers/promises";
import { routeRequest } from "../../contract/calls/route-request.ts";
import { moveStateOf } from "../../contract/drains/move-state.ts";
import type { VolumeInfo, VolumeListing, VolumeMovePlan } from "../../contract/named-volumes.ts";
import { namesOf } from "../../kernel/agents/drain-run.ts";
import { printNotice } from "../output/terminal.ts";
import { callLeader, clusterTarget, queryLeader } from "./masters.ts";

const POLL_MS = 250;
/** How often a pass that goes on is shown. */
export const PROGRESS_MS = 5_000;

type Flags = Parameters<typeof clusterTarget>[0];

export async function listVolumes(flags: Flags): Promise<readonly VolumeInfo[]> {
  return (await callLeader(clusterTarget(flags), "GET /tepui/v1/volumes")).volumes;
}

/** Repeating the request changes nothing while the volume moves, so it is retried across leader changes. */
export async function requestMove(
  volume: { readonly name: string; readonly owner?: string },
  body: { readonly agent?: string | undefined; readonly dryRun: boolean; readonly force?: boolean },
  flags: Flags,
): Promise<VolumeMovePlan> {
  const { path } = routeRequest("POST /tepui/v1/volumes/move", { query: volume });
  return (await queryLeader(path, clusterTarget(flags), body)) as VolumeMovePlan;
}

/**
 * Waits until the target has passed the masters' check, which pulls the images of the volume's tasks there.
 * @throws RejectedError with the cause if no target passes
 */
export async function checkMove(
  volume: Parameters<typeof requestMove>[0],
  to: string | undefined,
  flags: Flags,
): Promise<VolumeMovePlan> {
  let [agent, shown] = [to, ""];
  for (; ; await sleep(POLL_MS)) {
    const plan = await requestMove(volume, { agent, dryRun: true }, flags);
    if (plan.pending === undefined) return plan;
    const { step, reason } = plan.pending;
    // Otherwise each slow failure would start a pull on another agent, without end.
    if (step === "target") agent = plan.agentId;
    if (reason !== shown) printNotice(`${namesOf(plan)}: ${reason}`);
    shown = reason;
  }
}

export function isAtTarget(
  { volumes: [first], agentId }: VolumeMovePlan,
  { volumes }: VolumeListing,
): boolean {
  const volume = volumes.find(({ name, owner }) => name === first?.name && owner === first.owner);
  return volume?.agentId === agentId && volume.move === undefined;
}

/**
 * Prints the progress to standard error.
 * @throws Error if the move was rolled back
 */
export async function followMove(plan: VolumeMovePlan, flags: Flags): Promise<void> {
  let shown = { step: "", text: "", atMs: 0 };
  for (; ; await sleep(POLL_MS)) {
    const listed = await listVolumes(flags);
    const volumes = plan.volumes.map((each) =>
      listed.find(({ name, owner }) => name === each.name && owner === each.owner),
    );
    const state = moveStateOf(plan, volumes);
    if (state.kind === "done") return;
    if (state.kind === "failed") throw new Error(state.text);
    const [{ text }, move] = [state, volumes[0]?.move];
    const step = `${move?.phase} ${move?.progress?.pass ?? 1} ${move?.budget}`;
    if (text === shown.text || (step === shown.step && performance.now() < shown.atMs + PROGRESS_MS))
      continue;
    shown = { step, text, atMs: performance.now() };
    printNotice(`${namesOf(plan)}: ${text}`);
  }
}
