// `npm run limits`: starts a cluster and tests each limit that a client can reach, at the limit and just above it.
// Exits with code 1 if a limit is not enforced.

import { startTestCluster } from "../test/support/cluster.ts";
import { HandScheduler } from "../test/support/hand-scheduler.ts";
import { type Probe, probes, type Target } from "./limit-probes.ts";
import { limitNamed } from "./limits.ts";

export interface Finding {
  readonly name: string;
  readonly value: number;
  /** The responses to a request at the limit and to a request above it. */
  readonly below: string;
  readonly above: string;
  readonly holds: boolean;
}

/** @param onResult called after each limit has been tested */
export async function checkLimits(each: (finding: Finding) => void = () => undefined): Promise<Finding[]> {
  const cluster = await startTestCluster({
    ...{ masters: 1, agents: 1 },
    masterFlags: ["--allocation-interval", "0.1"],
  });
  try {
    const { api: master } = await cluster.ready();
    const scheduler = new HandScheduler(cluster, { name: "limits" });
    await scheduler.start();
    const target = { master, agent: cluster.agents[0]?.api ?? "", scheduler };
    const findings: Finding[] = [];
    for (const probe of probes) {
      const finding = await tryOut(probe, target);
      findings.push(finding);
      each(finding);
    }
    await scheduler.stop();
    return findings;
  } finally {
    await cluster.destroy();
  }
}

async function tryOut(
  { room, name, sign = `(${name})`, margin, ask }: Probe,
  target: Target,
): Promise<Finding> {
  const value = await limitNamed(room, name);
  const below = await ask(target, value - (margin ?? 0));
  const above = await ask(target, value + (margin ?? 1));
  return { name, value, below, above, holds: !below.includes(sign) && above.includes(sign) };
}

const SHOWN_CHARACTERS = 100;

function print({ name, value, below, above, holds }: Finding): void {
  const short = (text: string) => text.replaceAll(/\s+/g, " ").slice(0, SHOWN_CHARACTERS);
  console.log(
    `${holds ? "ok   " : "FAILS"}  ${name} ${value}\n       at the limit: ${short(below)}\n       above:        ${short(above)}`,
  );
}

if (import.meta.main) {
  const findings = await checkLimits(print);
  const failed = findings.filter(({ holds }) => !holds).length;
  console.log(`${findings.length - failed} of ${findings.length} limits are enforced.`);
  process.exitCode = failed === 0 ? 0 : 1;
}
