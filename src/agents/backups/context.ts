// What a job on one volume works with.

import type { BackupJob } from "../../contract/backups/frames.ts";
import { delay } from "../../kernel/concurrency/timers.ts";
import type { ContainerId } from "../../kernel/ids.ts";
import type { Clock } from "../../kernel/ports.ts";
import type { DiskRoom } from "../sandboxes/disk-room.ts";
import type { ContainerCall } from "../supervisor/container-call-types.ts";
import type { Core } from "../supervisor/core.ts";
import type { CallReply } from "../supervisor/effects.ts";
import type { Holders } from "../volumes/rbd/holders.ts";
import { BACKUP_POLL_MS, BACKUP_SETTLE_MS_MAX } from "./limits.ts";
import type { Capture, Fingerprint, LockPorts } from "./ports.ts";
import type { Restic } from "./restic.ts";

export interface AgentAccess {
  readonly core: Core;
  readonly room: DiskRoom;
  readonly holders?: Holders | undefined;
  readonly containers: { call(call: ContainerCall): Promise<CallReply> };
}

export interface JobContext extends AgentAccess {
  readonly restic: Restic;
  readonly clock: Clock;
  /** Of the volume, relative to the work directory. */
  readonly path: string;
  /** Aborted when the agent stops, the job is canceled or the volume is removed. */
  readonly signal: AbortSignal;
  /** Called after each change of the agent's records, before a launch or a kill can take effect. */
  readonly watchers: Set<() => void>;
  /** Until when each container's checks do not count, on the monotonic clock. */
  readonly pausedUntil: Map<ContainerId, number>;
}

export type Backup = Extract<BackupJob, { do: "backup" }> & JobContext;

export interface BackupHost extends LockPorts {
  /** Undoes what a crash left. */
  recover(): Promise<void>;
  /** Rejects if the directory's file system stops responding, or when the signal is aborted. */
  watch?(dir: string, signal: AbortSignal): Promise<never>;
  /** Saves the volume's data at one instant. */
  capture(backup: Backup): Promise<Capture>;
  /** Fills a new volume, or with `scratchBytes`, a temporary directory of that size beside it. */
  restore(context: JobContext, backupId: string, scratchBytes?: number): Promise<Fingerprint>;
}

/** @throws Error with the message if the condition does not hold in time */
export async function waitUntil(
  { clock, signal }: Pick<JobContext, "clock" | "signal">,
  holds: () => boolean | Promise<boolean>,
  message: string,
  timeoutMs = BACKUP_SETTLE_MS_MAX,
): Promise<void> {
  const deadlineMs = clock.monotonicMs() + timeoutMs;
  while (!(await holds())) {
    signal.throwIfAborted();
    if (clock.monotonicMs() > deadlineMs) throw new Error(message);
    await delay(clock, BACKUP_POLL_MS);
  }
}
