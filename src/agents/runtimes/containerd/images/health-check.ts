// Parses the `Healthcheck` of an image config, a Docker extension, and applies Docker's defaults.
import { isObject } from "../../../../kernel/is-object.ts";
import type { ImageHealthCheck } from "../../../runtime.ts";

const NS_PER_MS = 1_000_000;
const INTERVAL_MS = 30_000;
const TIMEOUT_MS = 30_000;
const START_INTERVAL_MS = 5_000;
const RETRIES = 3;
const SHELL = ["/bin/sh", "-c"];

/**
 * Returns undefined for `NONE`, and for a test that is empty or of an unknown kind.
 * @param shell the image's SHELL; empty if it sets none
 */
export function parseHealthCheck(value: unknown, shell: readonly string[]): ImageHealthCheck | undefined {
  if (!isObject(value) || !Array.isArray(value.Test)) return undefined;
  const [kind, ...args] = value.Test.map(String);
  if ((kind !== "CMD" && kind !== "CMD-SHELL") || args.length === 0) return undefined;
  // Zero selects the default.
  const positive = (field: unknown) => (typeof field === "number" && field > 0 ? field : 0);
  const ms = (field: unknown) => Math.ceil(positive(field) / NS_PER_MS);
  return {
    argv: kind === "CMD" ? args : [...(shell.length === 0 ? SHELL : shell), ...args],
    intervalMs: ms(value.Interval) || INTERVAL_MS,
    timeoutMs: ms(value.Timeout) || TIMEOUT_MS,
    startPeriodMs: ms(value.StartPeriod),
    startIntervalMs: ms(value.StartInterval) || START_INTERVAL_MS,
    retries: positive(value.Retries) || RETRIES,
  };
}
