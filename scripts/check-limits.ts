// `npm run limits`: starts a cluster and tests each limit that a client can reach, at the limit and just above it.
// Exits with code 1 if a limit is not enforced.

import { startTestCluster } from "../test/support/cluster.ts";
import { ManualScheduler } from "../test/support/manual-scheduler.ts";
import { type Probe, probes, type Target } from "./limit-probes.ts";
import { findLimit } from "./limits.ts";

export interface LimitResult {
  readonly name: string;
  readonly value: number;
  /** The responses to a request at the limit and to a request above it. */
  readonly below: string;
  readonly above: string;
  readonly isEnforced: boolean;
}

/** @param onResult called after each limit has been tested */
export async function checkLimits(
  onResult: (result: LimitResult) => void = () => undefined,
): Promise<LimitResult[]> {
  const cluster = await startTestCluster({
    masters: 1,
    agents: 1,
    masterFlags: ["--allocation-interval", "0.1"],
  });
  try {
    const { api: master } = await cluster.ready();
    const scheduler = new ManualScheduler(cluster, { name: "limits" });
    await scheduler.start();
    const target = { master, agent: cluster.agents[0]?.api ?? "", scheduler };
    const results: LimitResult[] = [];
    for (const probe of probes) {
      const result = await checkLimit(probe, target);
      results.push(result);
      onResult(result);
    }
    await scheduler.stop();
    return results;
  } finally {
    await cluster.destroy();
  }
}

async function checkLimit(
  { module, name, rejectionText = `(${name})`, margin, send }: Probe,
  target: Target,
): Promise<LimitResult> {
  const value = await findLimit(module, name);
  const below = await send(target, value - (margin ?? 0));
  const above = await send(target, value + (margin ?? 1));
  return {
    name,
    value,
    below,
    above,
    isEnforced: !below.includes(rejectionText) && above.includes(rejectionText),
  };
}

const PRINTED_CHARACTERS_MAX = 100;

function print({ name, value, below, above, isEnforced }: LimitResult): void {
  const short = (text: string) => text.replaceAll(/\s+/g, " ").slice(0, PRINTED_CHARACTERS_MAX);
  console.log(
    `${isEnforced ? "ok   " : "FAILS"}  ${name} ${value}\n       at the limit: ${short(below)}\n       above:        ${short(above)}`,
  );
}

if (import.meta.main) {
  const results = await checkLimits(print);
  const failed = results.filter(({ isEnforced }) => !isEnforced).length;
  console.log(`${results.length - failed} of ${results.length} limits are enforced.`);
  process.exitCode = failed === 0 ? 0 : 1;
}
