// Runs mutants in child processes. A mutant must be detected by a seed that passes on the unmodified source.
import { spawn } from "node:child_process";
import { fileURLToPath } from "node:url";
import type { Hunt } from "./hunter.ts";
import type { Mutant } from "./mutant.ts";

export type Outcome =
  | { readonly kind: "found"; readonly hunt: Hunt }
  | { readonly kind: "survived"; readonly hunt: Hunt }
  /** The seed also fails on the unmodified source. */
  | { readonly kind: "baseline-failure"; readonly hunt: Hunt; readonly without: Hunt }
  | { readonly kind: "broken"; readonly why: string };

/** A worker is killed this long after its budget expires. */
const GRACE_MS = 60_000;

/** @param budgetS seconds after which no further seed is tried */
export async function hunt(mutant: Mutant, budgetS: number): Promise<Outcome> {
  const { id, world, seed, ticks } = mutant;
  const hunted = await runHunter([id, world, String(seed), String(ticks), String(budgetS)], budgetS);
  if (typeof hunted === "string") return { kind: "broken", why: hunted };
  if (hunted.found === null) return { kind: "survived", hunt: hunted };
  const again = ["none", world, String(hunted.found.seed), String(ticks), "0", "once"];
  const without = await runHunter(again, budgetS);
  if (typeof without === "string") return { kind: "broken", why: without };
  return without.found === null
    ? { kind: "found", hunt: hunted }
    : { kind: "baseline-failure", hunt: hunted, without };
}

/** @returns the worker's result, or an error message */
function runHunter(words: readonly string[], budgetS: number): Promise<Hunt | string> {
  const script = fileURLToPath(new URL("./hunter.ts", import.meta.url));
  const child = spawn(process.execPath, ["--disable-warning=ExperimentalWarning", script, ...words], {
    stdio: ["ignore", "pipe", "pipe"],
  });
  let output = "";
  let complaints = "";
  child.stdout.on("data", (chunk) => {
    output += chunk;
  });
  child.stderr.on("data", (chunk) => {
    complaints += chunk;
  });
  const deadline = setTimeout(() => child.kill("SIGKILL"), budgetS * 1_000 + GRACE_MS);
  return new Promise((resolve) => {
    child.on("close", (code, signal) => {
      clearTimeout(deadline);
      if (code === 0) resolve(JSON.parse(output) as Hunt);
      else resolve(`the worker exited with ${signal ?? code}: ${complaints.trim().slice(0, 2_000)}`);
    });
  });
}
