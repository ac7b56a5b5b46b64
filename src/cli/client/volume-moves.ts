// Starts the move of a named volume and follows it to its end.

import { setTimeout as sleep } from "node:timers/promises";
import type { VolumeInfo, VolumeListing, VolumeMovePlan } from "../../contract/named-volumes.ts";
import { volumeCauseInMessage } from "../../kernel/upgrade.ts";
import { printNotice } from "../output/terminal.ts";
import { clusterTarget, queryLeader } from "./masters.ts";

export const MOVE_PATH = "/tepui/v1/volumes/move";

const POLL_MS = 250;
/** How often a pass that goes on is shown. */
const PROGRESS_MS = 5_000;
const BYTES_PER_MB = 2 ** 20;

type Flags = Parameters<typeof clusterTarget>[0];

export async function listVolumes(flags: Flags): Promise<readonly VolumeInfo[]> {
  return ((await queryLeader("/tepui/v1/volumes", clusterTarget(flags))) as VolumeListing).volumes;
}

/** Repeating the request changes nothing while the volume moves, so it is retried across leader changes. */
export async function requestMove(
  volume: { readonly name: string; readonly owner?: string },
  body: { readonly agent?: string | undefined; readonly dryRun: boolean },
  flags: Flags,
): Promise<VolumeMovePlan> {
  const path = `${MOVE_PATH}?${new URLSearchParams(volume)}`;
  return (await queryLeader(path, clusterTarget(flags), body)) as VolumeMovePlan;
}

/**
 * Waits until the target has passed the masters' check, which pulls the images of the volume's tasks there.
 * @param deadlineMs on the `performance.now()` clock
 * @throws RejectedError with the cause if no target passes, Error after the deadline
 */
export async function checkMove(
  volume: Parameters<typeof requestMove>[0],
  to: string | undefined,
  flags: Flags,
  deadlineMs = Infinity,
): Promise<VolumeMovePlan> {
  let [agent, shown] = [to, ""];
  for (; ; await sleep(POLL_MS)) {
    const plan = await requestMove(volume, { agent, dryRun: true }, flags);
    if (plan.pending === undefined) return plan;
    const { step, reason } = plan.pending;
    if (performance.now() > deadlineMs)
      throw new Error(`timed out checking the move of ${namesOf(plan)}: ${reason}`);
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

export function namesOf({ volumes }: VolumeMovePlan): string {
  return volumes.map(({ name }) => name).join(", ");
}

/**
 * Prints the progress to standard error.
 * @param deadlineMs on the `performance.now()` clock
 * @throws Error if the move was rolled back, or goes on after the deadline
 */
export async function followMove(plan: VolumeMovePlan, flags: Flags, deadlineMs = Infinity): Promise<void> {
  const [first] = plan.volumes;
  let shown = { step: "", text: "", atMs: 0 };
  for (; performance.now() < deadlineMs; await sleep(POLL_MS)) {
    const listed = await listVolumes(flags);
    const volumes = plan.volumes.map((each) =>
      listed.find(({ name, owner }) => name === each.name && owner === each.owner),
    );
    const [volume] = volumes;
    if (volume === undefined) throw new Error(`volume ${first?.name} was removed, or has a new owner`);
    const { move, agentId, hostname, moveFailure = "it was moved back" } = volume;
    if (move === undefined && agentId !== plan.agentId)
      throw new Error(`${namesOf(plan)} stays on ${hostname}. ${moveFailure}`);
    // A Ceph volume is assigned to the target before its former agent has written its cached data.
    const text = move === undefined ? volumes.find((each) => each?.waitsFor)?.waitsFor : describeMove(volume);
    if (text === undefined) return;
    const step = `${move?.phase} ${move?.progress?.pass ?? 1}`;
    if (text === shown.text || (step === shown.step && performance.now() < shown.atMs + PROGRESS_MS))
      continue;
    shown = { step, text, atMs: performance.now() };
    printNotice(`${namesOf(plan)}: ${text}`);
  }
  throw new Error(`timed out waiting for ${namesOf(plan)} to move; run the command again to keep waiting`);
}

/** Empty if the volume is not moving. */
export function describeMove({ move, users, reason, cause, driver }: VolumeInfo): string {
  if (move === undefined) return "";
  const { phase, hostname, progress: { pass = 1, bytes = 0, waitsFor } = {} } = move;
  if (phase === "switched") return `switching to ${hostname}`;
  if (waitsFor !== undefined) return `checking ${hostname}. ${waitsFor}`;
  if (phase === "stopping" && users.length > 0)
    return `stopping ${users.map(({ taskId }) => taskId).join(", ")}`;
  if (driver !== undefined) return `switching to ${hostname}`;
  const detail =
    reason === undefined || (cause ?? volumeCauseInMessage(reason)) === "moving" ? "" : `. ${reason}`;
  const what =
    phase === "copying" ? `copying to ${hostname}, pass ${pass}` : `copying the difference to ${hostname}`;
  const megabytes = Math.round(bytes / BYTES_PER_MB);
  return `${what}${megabytes === 0 ? "" : `, ${megabytes} MB`}${detail}`;
}
