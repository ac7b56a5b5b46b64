// Tracks the machine on which the agent registered, to detect a reboot or a work directory that was moved or copied.

import { MACHINE_IDENTITY_KEY } from "../checkpoints/records.ts";
import type { Core } from "./core.ts";

/** Both ids must differ: a containerized agent may get a new machine id at each start on the same running kernel. */
export function hasMovedMachine({ place, settings }: Core): boolean {
  if (place === null || place.machineId === null || settings.place.machineId === null) return false;
  return place.machineId !== settings.place.machineId && place.bootId !== settings.place.bootId;
}

/** Whether the machine has rebooted since the last registration with this work directory. */
export function hasRebooted({ place, settings }: Core): boolean {
  return place !== null && place.bootId !== settings.place.bootId;
}

/** Records the current machine after a successful registration. */
export function saveMachineIdentity(core: Core): void {
  const { machineId, bootId } = core.settings.place;
  if (core.place?.machineId === machineId && core.place.bootId === bootId) return;
  core.place = { machineId, bootId };
  core.dirty.set(MACHINE_IDENTITY_KEY, core.place);
}
