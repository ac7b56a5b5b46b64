// The time between an instance's removal from load balancers and its KILL. Traefik and the ingress poll for backends,
// so they keep sending requests to a removed instance for a moment.

import { readLabel } from "../../../../contract/labels.ts";
import { SHUTDOWN_DELAY_SECONDS_MAX } from "../../../../contract/limits.ts";
import type { RunSpec } from "../../model.ts";
import { TRAEFIK_SHUTDOWN_DELAY_SECONDS } from "../limits.ts";
import { labelsOf } from "../run-spec.ts";

export function shutdownDelayMs(spec: RunSpec | undefined): number {
  if (spec === undefined) return 0;
  const labels = labelsOf(spec);
  const seconds = readLabel(labels, "TEPUI_SHUTDOWN_DELAY_SECONDS");
  if (seconds !== undefined) return Math.min(seconds, SHUTDOWN_DELAY_SECONDS_MAX) * 1_000;
  const isRouted =
    spec.kind === "app" &&
    Object.keys(labels).some((label) => /^\s*traefik\.(enable|http\.)/i.test(label)) &&
    labels["traefik.enable"]?.trim().toLowerCase() !== "false";
  return isRouted ? TRAEFIK_SHUTDOWN_DELAY_SECONDS * 1_000 : 0;
}
