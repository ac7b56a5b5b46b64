// Injects real network faults into real processes. This is the short form of `npm run chaos`. A fault that the machine
// does not support becomes a test that states the reason and fails if the fault is supported after all.
// Guards: nothing beyond test/system/replication/failover.test.ts.
import { expect, test } from "vitest";
import { detectCapabilities } from "../../netns/capabilities.ts";
import { tryRun } from "../../netns/commands.ts";
import { FAULTS, possibleFaults } from "../../netns/faults.ts";
import { runChaos } from "../../netns/run.ts";

const SEED = 1;
/** The test takes about a minute on an idle machine. */
const TIMEOUT_MS = 600_000;
const capabilities = await detectCapabilities();
const short = FAULTS.filter(({ long }) => long !== true);
const possible =
  capabilities.network === null ? possibleFaults(capabilities).filter((fault) => short.includes(fault)) : [];

if (capabilities.network === null) {
  test(
    `stays linearizable and loses nothing under ${possible.length} of ${short.length} kinds of fault`,
    async () => {
      const print = (line: string) => void process.stdout.write(`${line}\n`);
      const findings = await runChaos({ seed: SEED, capabilities, faults: possible, onStep: print });
      print(JSON.stringify(findings));
      expect(findings.operations).toBeGreaterThan(100);
      expect(findings.storeChanges).toBeGreaterThan(20);
      expect(findings.storeRetries).toBeGreaterThan(0);
      expect(findings.tasks).toBeGreaterThan(0);
    },
    TIMEOUT_MS,
  );
} else {
  test(`network namespaces are unavailable on this machine: ${capabilities.network}`, async () => {
    const namespace = `tepui-try-${process.pid}-again`;
    const problems = [
      await tryRun("ip", ["netns", "add", namespace]),
      await tryRun("ip", ["netns", "del", namespace]),
      await tryRun("nft", ["list", "tables"]),
    ];
    expect(problems.filter((problem) => problem !== null)).not.toEqual([]);
  });
}

for (const { name, needs } of short) {
  const reason = needs === undefined ? null : capabilities[needs];
  if (needs === undefined || reason === null) continue;
  test(`unsupported on this machine: ${name} (${reason})`, async () => {
    expect((await detectCapabilities())[needs]).not.toBe(null);
  });
}
