// Performs the supervisor's volume effects and turns each result into an input.

import { assertNever } from "../../kernel/assert.ts";
import { errorMessage } from "../../kernel/errors.ts";
import type { Volumes } from "../ports.ts";
import { CANNOT_ATTACH, type Runtime } from "../runtime.ts";
import type { Effect, Input } from "../supervisor/effects.ts";
import type { Mover } from "./moves/mover.ts";

type VolumeEffect = Extract<Effect, { readonly do: "create-volume" | "remove-volume" | "attach-volumes" }>;

type Attachment = Extract<Effect, { readonly do: "attach-volumes" }>;

interface Dependencies {
  readonly volumes: Volumes;
  readonly runtime: Runtime;
}

/** Never rejects. */
export async function performVolumeEffect(
  dependencies: Dependencies,
  effect: VolumeEffect,
  mover?: Mover,
): Promise<Input> {
  // A copy in progress would create the files again.
  const aborted = effect.do === "remove-volume" ? mover?.abort(effect.location.path) : undefined;
  if (aborted !== undefined) await aborted;
  const failure = await execute(dependencies, effect).then(
    () => null,
    (error: unknown) => errorMessage(error),
  );
  if (effect.do === "attach-volumes")
    return { kind: "volumes-attached", taskKey: effect.taskKey, error: failure };
  const { path } = effect.location;
  if (failure !== null) return { kind: "volume-failed", path, message: failure };
  if (effect.do === "remove-volume") return { kind: "volume-removed", path };
  return { kind: "volume-created", path, ...(effect.limitMb && { limitMb: effect.limitMb }) };
}

/** Attaches a task's GPUs and volumes to its executor before the task is delivered. */
async function attach(runtime: Runtime, { spec, pid, mounts }: Attachment): Promise<void> {
  if (spec.gpus !== undefined) await runtime.updateGpus?.(spec, pid);
  if (mounts.length === 0) return;
  if (runtime.attach === undefined) throw new Error(CANNOT_ATTACH);
  await runtime.attach(spec, mounts);
}

async function execute({ volumes, runtime }: Dependencies, effect: VolumeEffect): Promise<void> {
  switch (effect.do) {
    case "create-volume":
      return volumes.create(effect.location, effect.limitMb);
    case "remove-volume":
      return volumes.remove(effect.location);
    case "attach-volumes":
      return attach(runtime, effect);
    default:
      return assertNever(effect);
  }
}
