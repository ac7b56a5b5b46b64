// The static checks that `npm run check` and CI run.
import type { Step } from "./steps.ts";

/** TypeScript 7 needs a fifth of the CPU time of version 6, which dependency-cruiser still uses. */
const TSC = "typescript-7/bin/tsc";

export const staticChecks: readonly Step[] = [
  { name: "format and lint", command: ["biome", "check", "--error-on-warnings", "."] },
  { name: "shell and Perl scripts", command: ["scripts/check-scripts.ts"] },
  { name: "types", command: [TSC, "-p", "tsconfig.json"] },
  { name: "types of the pure core, without Node APIs", command: [TSC, "-p", "tsconfig.pure.json"] },
  { name: "types of the web UI", command: [TSC, "-p", "web/tsconfig.json"] },
  {
    name: "declarations of the package",
    command: [TSC, "-p", "tsconfig.build.json", "--outDir", "node_modules/.cache/declarations"],
  },
  { name: "module dependencies", command: ["depcruise", "src", "simulations", "bench"] },
  { name: "generated reference", command: ["scripts/docs/check.ts"] },
  { name: "dead code", command: ["knip"] },
];
