// The time between an instance's removal from load balancers and its KILL. Traefik and the ingress poll for backends,
// so they keep sending requests to a removed instance for a moment.
import type { RunSpec } from "../../model.ts";
import { SHUTDOWN_DELAY_SECONDS_MAX, TRAEFIK_SHUTDOWN_DELAY_SECONDS } from "../limits.ts";
import { labelsOf } from "../run-spec.ts";

const SHUTDOWN_DELAY_LABEL = "TEPUI_SHUTDOWN_DELAY_SECONDS";

export function shutdownDelayMs(spec: RunSpec | undefined): number {
  if (spec === undefined) return 0;
  const labels = labelsOf(spec);
  const seconds = Number.parseFloat(labels[SHUTDOWN_DELAY_LABEL] ?? "");
  if (seconds >= 0) return Math.min(seconds, SHUTDOWN_DELAY_SECONDS_MAX) * 1_000;
  const isRouted =
    spec.kind === "app" &&
    Object.keys(labels).some((label) => /^\s*traefik\.(enable|http\.)/i.test(label)) &&
    labels["traefik.enable"]?.trim().toLowerCase() !== "false";
  return isRouted ? TRAEFIK_SHUTDOWN_DELAY_SECONDS * 1_000 : 0;
}
