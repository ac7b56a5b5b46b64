// The time between an instance's removal from load balancers and its KILL. Traefik and the ingress keep sending
// requests to a removed instance for a moment.

import type { RunSpec } from "../../model.ts";
import { settingsOf } from "../settings/settings.ts";

export function shutdownDelayMs(spec: RunSpec | undefined): number {
  return spec === undefined ? 0 : settingsOf(spec).shutdownDelayMs;
}
