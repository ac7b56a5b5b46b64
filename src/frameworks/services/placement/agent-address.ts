// The address at which an instance's host ports are reached. An agent's hostname may not resolve on other machines.

import type { Place } from "../../shared/placement/place.ts";
import type { InstanceTask, RunSpec } from "../model.ts";
import { isHostNetwork } from "./spec-ports.ts";

/** Falls back to the hostname for an instance that an older release launched, until an offer gives its agent's address. */
export function agentAddressOf(spec: RunSpec, { ipAddresses }: InstanceTask, place: Place): string {
  const reported = isHostNetwork(spec.definition.networks) ? ipAddresses[0]?.ipAddress : undefined;
  return place.address ?? reported ?? place.host;
}
