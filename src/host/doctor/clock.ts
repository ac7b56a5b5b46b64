// Checks time synchronization on this machine, and the clock skew between machines.
import { type Finding, finding, orOk } from "./finding.ts";
import { SKEW_FAILURE_MS, SKEW_WARNING_MS } from "./limits.ts";
import { installCommand, readProgram } from "./programs.ts";

/** The bounds of a remote clock minus the local clock. The Date header and the round trip limit the precision. */
export interface ClockOffset {
  readonly minMs: number;
  readonly maxMs: number;
}

export interface MachineClock extends ClockOffset {
  readonly name: string;
}

const ENABLE_NTP = "sudo timedatectl set-ntp true";

export async function checkTimeSync(): Promise<Finding> {
  const output = await readProgram("timedatectl", ["show"]);
  if (output?.ok !== true)
    return finding(
      "clock",
      "skipped",
      "time synchronization is unknown, because timedatectl is not available",
    );
  if (/^NTPSynchronized=yes$/m.test(output.value)) return finding("clock", "ok", "the clock is synchronized");
  const install = /^CanNTP=no$/m.test(output.value) ? [await installCommand(["chrony"])] : [];
  return finding("clock", "warning", "the clock is not synchronized with a time server", {
    fix: "Enable NTP, and check that this machine can reach its time servers.",
    commands: [...install, ENABLE_NTP],
  });
}

/**
 * Compares each clock, and this machine's, with the median of the remote ones. Only skew beyond the measurement error
 * is reported.
 */
export function checkSkew(clocks: readonly MachineClock[]): readonly Finding[] {
  const local = { name: "this machine", minMs: 0, maxMs: 0 };
  // With an even number of remote clocks, the local one breaks the tie.
  const voters = clocks.length % 2 === 0 ? [...clocks, local] : clocks;
  const reference = voters.toSorted((a, b) => a.minMs - b.minMs)[Math.floor(voters.length / 2)];
  if (reference === undefined || clocks.length === 0) return [];
  const findings = [...clocks, local].flatMap(({ name, minMs, maxMs }) => {
    const aheadMs = minMs - reference.maxMs;
    const skewMs = Math.max(aheadMs, reference.minMs - maxMs);
    if (skewMs < SKEW_WARNING_MS) return [];
    const skew = `${Math.floor(skewMs / 1_000)} s ${aheadMs > 0 ? "ahead of" : "behind"} ${reference.name}`;
    return finding(
      "clock",
      skewMs < SKEW_FAILURE_MS ? "warning" : "failure",
      `the clock of ${name} is at least ${skew}`,
      {
        fix: "Enable NTP on the machine whose clock is wrong.",
        commands: [ENABLE_NTP],
      },
    );
  });
  return orOk(findings, "clock", "no clock skew was detected between the machines");
}
