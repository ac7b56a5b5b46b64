// Parses `--agent-removal-rate-limit`.
import { parseMesosDuration } from "../../contract/durations.ts";
import { parseDurationMs } from "../../kernel/parse-duration.ts";
import type { AgentRemovalLimit } from "../../state/commands.ts";
import { MASS_LOSS_REMOVAL_INTERVAL_MS } from "../../state/limits.ts";

/**
 * @param text `AGENTS/DURATION` as in Mesos, `none`, or undefined for the default
 * @throws Error if the text is invalid
 */
export function parseAgentRemovalLimit(text: string | undefined): AgentRemovalLimit | undefined {
  if (text === undefined) return { intervalMs: MASS_LOSS_REMOVAL_INTERVAL_MS, scope: "mass-loss" };
  const compact = text.replaceAll(/\s/g, "").toLowerCase();
  if (compact === "none") return undefined;
  const [, agents, duration = ""] = /^(\d{1,9})\/(.+)$/.exec(compact) ?? [];
  const intervalMs = (parseMesosDuration(duration) ?? parseDurationMs(duration) ?? 0) / Number(agents);
  if (intervalMs > 0 && Number.isFinite(intervalMs)) return { intervalMs, scope: "always" };
  throw new Error(
    `--agent-removal-rate-limit must be AGENTS/DURATION, such as 1/10mins, or none; got "${text}"`,
  );
}
