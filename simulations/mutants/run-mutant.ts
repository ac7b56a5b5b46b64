// Runs mutants in child processes. A mutant must be detected by a seed that passes on the unmodified source.
import { spawn } from "node:child_process";
import { fileURLToPath } from "node:url";
import type { Mutant } from "./mutant.ts";
import type { SearchResult } from "./worker.ts";

export type Outcome =
  | { readonly kind: "found"; readonly search: SearchResult }
  | { readonly kind: "survived"; readonly search: SearchResult }
  /** The seed also fails on the unmodified source. */
  | { readonly kind: "baseline-failure"; readonly search: SearchResult; readonly baseline: SearchResult }
  | { readonly kind: "broken"; readonly why: string };

/** A worker is killed this long after its budget expires. */
const GRACE_MS = 60_000;
/** Loading the sources takes longer than most searches. Node checks each cached module against the patched text. */
const COMPILE_CACHE = fileURLToPath(new URL("../../node_modules/.cache/mutants", import.meta.url));

/** @param budgetS seconds after which no further seed is tried */
export async function runMutant(mutant: Mutant, budgetS: number): Promise<Outcome> {
  const { id, world, seed, ticks } = mutant;
  const mutated = await runWorker([id, world, String(seed), String(ticks), String(budgetS)], budgetS);
  if (typeof mutated === "string") return { kind: "broken", why: mutated };
  if (mutated.found === null) return { kind: "survived", search: mutated };
  const baselineArgs = ["none", world, String(mutated.found.seed), String(ticks), "0", "once"];
  const baseline = await runWorker(baselineArgs, budgetS);
  if (typeof baseline === "string") return { kind: "broken", why: baseline };
  return baseline.found === null
    ? { kind: "found", search: mutated }
    : { kind: "baseline-failure", search: mutated, baseline };
}

/** @returns the worker's result, or an error message */
function runWorker(args: readonly string[], budgetS: number): Promise<SearchResult | string> {
  const script = fileURLToPath(new URL("./worker.ts", import.meta.url));
  const child = spawn(process.execPath, ["--disable-warning=ExperimentalWarning", script, ...args], {
    stdio: ["ignore", "pipe", "pipe"],
    env: { NODE_COMPILE_CACHE: COMPILE_CACHE, ...process.env },
  });
  let output = "";
  let stderr = "";
  child.stdout.on("data", (chunk) => {
    output += chunk;
  });
  child.stderr.on("data", (chunk) => {
    stderr += chunk;
  });
  const deadline = setTimeout(() => child.kill("SIGKILL"), budgetS * 1_000 + GRACE_MS);
  return new Promise((resolve) => {
    child.on("close", (code, signal) => {
      clearTimeout(deadline);
      if (code === 0) resolve(JSON.parse(output) as SearchResult);
      else resolve(`the worker exited with ${signal ?? code}: ${stderr.trim().slice(0, 2_000)}`);
    });
  });
}
