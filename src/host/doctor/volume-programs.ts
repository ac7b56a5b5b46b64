// Checks the programs with which an agent attaches, moves and backs up volumes.
import { RESTIC_VERSION_MIN, versionOf } from "../../agents/backups/restic-version.ts";
import { isAtLeast } from "../../agents/networks/configurations.ts";
import { findInstalled } from "../../agents/runtimes/programs.ts";
import { hasKernelClient, missingCephPackages } from "../../agents/volumes/rbd/host/host-storage.ts";
import { errorMessage } from "../../kernel/errors.ts";
import { type Check, type Finding, finding, type Remedy } from "./finding.ts";
import { installCommand } from "./programs.ts";

interface Program {
  readonly name: string;
  readonly check: Check;
  readonly versionArgument: string;
  readonly minimum: string;
  /** What an agent without it cannot do. */
  readonly loss: string;
}

/** It is the first that compares times to the nanosecond. */
const RSYNC: Program = {
  name: "rsync",
  check: "volumes",
  versionArgument: "--version",
  minimum: "3.1.3",
  loss: "a drain cannot move volumes from or to this agent",
};

const RESTIC: Program = {
  name: "restic",
  check: "backups",
  versionArgument: "version",
  minimum: RESTIC_VERSION_MIN,
  loss: "this agent cannot back up or restore volumes",
};

export function checkRsync(): Promise<readonly Finding[]> {
  return checkProgram(RSYNC, async () => []);
}

export function checkRestic(): Promise<readonly Finding[]> {
  return checkProgram(RESTIC, async (version) => {
    const findings: Finding[] = [];
    if (version.startsWith("0.17.")) {
      const message = `restic ${version} loses ACLs on XFS, so this agent restores no volume there`;
      findings.push(finding("backups", "warning", message, { fix: "Install restic 0.18 or newer." }));
    }
    if ((await findInstalled("getfattr")) === undefined) {
      const message = "getfattr is not installed, so a restore does not verify ACLs and extended attributes";
      findings.push(finding("backups", "skipped", message, { commands: [await installCommand(["attr"])] }));
    }
    return findings;
  });
}

/** Most clusters have no Ceph, so only the check of the cluster reports an agent without Ceph's programs. */
export async function checkCephClient(): Promise<readonly Finding[]> {
  if ((await findInstalled("rbd")) === undefined) return [];
  const warn = (problem: string, remedy: Remedy) => [
    finding("volumes", "warning", `${problem}, so this agent cannot use Ceph volumes`, remedy),
  ];
  const missing = await missingCephPackages();
  if (missing.length > 0)
    return warn(`programs of ${missing.join(" and ")} are missing`, {
      commands: [await installCommand(missing)],
    });
  if (await hasKernelClient()) return [];
  return warn("the kernel has no module rbd", {
    fix: "Install the kernel's extra modules, and restart the agent.",
  });
}

/** Moves and backups are optional, so a missing program is no warning. One that looks usable and is not, is. */
async function checkProgram(
  { name, check, versionArgument, minimum, loss }: Program,
  checkFurther: (version: string) => Promise<readonly Finding[]>,
): Promise<readonly Finding[]> {
  const path = await findInstalled(name);
  if (path === undefined)
    return [
      finding(check, "skipped", `${name} is not installed, so ${loss}`, {
        commands: [await installCommand([name])],
      }),
    ];
  const warn = (problem: string) => [
    finding(check, "warning", `${problem}, so ${loss}`, { fix: `Install ${name} ${minimum} or newer.` }),
  ];
  return await versionOf(path, versionArgument).then(
    (version) =>
      isAtLeast(version, minimum) ? checkFurther(version) : warn(`${name} ${version} is too old`),
    (error: unknown) => warn(`${name} does not run (${errorMessage(error).trim()})`),
  );
}
