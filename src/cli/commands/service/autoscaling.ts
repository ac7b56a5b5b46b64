// Keeps a definition with `autoscaling` from a services process of an older release, which would ignore the field.
import { isObject } from "../../../kernel/is-object.ts";
import { RejectedError } from "../../client/http.ts";
import type { ServicesClient } from "../../client/services.ts";
import { undefinedIfNotFound } from "./progress.ts";

/** @param definitions apps, pods or groups @throws RejectedError */
export async function requireAutoscaling(
  client: ServicesClient,
  definitions: readonly unknown[],
): Promise<void> {
  // The release that added autoscaling also added this route.
  if (
    !definitions.some(hasAutoscaling) ||
    (await undefinedIfNotFound(client.get("/v2/rebalance"))) !== undefined
  )
    return;
  throw new RejectedError(
    "the active services process runs an older release without autoscaling; upgrade it",
  );
}

function hasAutoscaling(definition: unknown): boolean {
  if (!isObject(definition)) return false;
  const { autoscaling, apps, pods, groups } = definition;
  return isObject(autoscaling) || [apps, pods, groups].flat().some(hasAutoscaling);
}
