// Tracks the machine on which the agent registered, to detect a reboot or a work directory that was moved or copied.

import { MACHINE_IDENTITY_KEY } from "../checkpoints/records.ts";
import type { Core } from "./core.ts";

/** Both ids must differ: a containerized agent may get a new machine id at each start on the same running kernel. */
export function hasMovedMachine({ registeredMachine, settings }: Core): boolean {
  if (
    registeredMachine === null ||
    registeredMachine.machineId === null ||
    settings.machineIdentity.machineId === null
  )
    return false;
  return (
    registeredMachine.machineId !== settings.machineIdentity.machineId &&
    registeredMachine.bootId !== settings.machineIdentity.bootId
  );
}

/** Whether the machine has rebooted since the last registration with this work directory. */
export function hasRebooted({ registeredMachine, settings }: Core): boolean {
  return registeredMachine !== null && registeredMachine.bootId !== settings.machineIdentity.bootId;
}

/** Records the current machine after a successful registration. */
export function saveMachineIdentity(core: Core): void {
  const { machineId, bootId } = core.settings.machineIdentity;
  if (core.registeredMachine?.machineId === machineId && core.registeredMachine.bootId === bootId) return;
  core.registeredMachine = { machineId, bootId };
  core.dirty.set(MACHINE_IDENTITY_KEY, core.registeredMachine);
}
