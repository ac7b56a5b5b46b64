// Runs the host's read-only tools, and builds the command that installs missing packages.

import { execFile } from "node:child_process";
import { readFile } from "node:fs/promises";
import { CNI_PACKAGE, CNI_RELEASES } from "../../agents/networks/programs.ts";
import { findInstalled } from "../../agents/runtimes/programs.ts";
import { err, ok, type Result } from "../../kernel/result.ts";
import type { Remedy } from "./finding.ts";
import { PROGRAM_OUTPUT_BYTES_MAX, PROGRAM_TIMEOUT_MS } from "./limits.ts";

/** Returns standard output, the first line of the error, or null if the program is not installed. */
export async function readProgram(
  name: string,
  args: readonly string[],
): Promise<Result<string, string> | null> {
  const program = await findInstalled(name);
  if (program === undefined) return null;
  const options = {
    env: { ...process.env, LC_ALL: "C" },
    timeout: PROGRAM_TIMEOUT_MS,
    maxBuffer: PROGRAM_OUTPUT_BYTES_MAX,
  };
  return await new Promise((resolve) => {
    execFile(program, args, options, (error, stdout, stderr) =>
      resolve(
        error === null ? ok(stdout) : err(`${name}: ${(stderr.trim() || error.message).split("\n")[0]}`),
      ),
    );
  });
}

export async function missingPrograms(names: readonly string[]): Promise<readonly string[]> {
  const found = await Promise.all(names.map(findInstalled));
  return names.filter((_, i) => found[i] === undefined);
}

/** On RHEL, containerd comes from Docker's repository, in a package that includes runc. */
const DNF_NAMES: Readonly<Record<string, string>> = {
  containerd: "containerd.io",
  runc: "containerd.io",
  iproute2: "iproute",
  iptables: "iptables-nft",
  conntrack: "conntrack-tools",
};

/** @param packages Debian's names */
export async function installCommand(packages: readonly string[]): Promise<string> {
  const hasDnf = (await findInstalled("dnf")) !== undefined;
  const names = new Set(packages.map((name) => (hasDnf ? (DNF_NAMES[name] ?? name) : name)));
  // Without --no-remove, Debian's containerd would replace Docker's.
  return `sudo ${hasDnf ? "dnf install" : "apt-get install --no-remove"} ${[...names].join(" ")}`;
}

/** For packages that may include the CNI plugins, which RHEL and its derivatives lack since version 10. */
export async function installRemedy(packages: readonly string[]): Promise<Remedy> {
  const release = await readFile("/etc/os-release", "utf8").catch(() => "");
  if (!packages.includes(CNI_PACKAGE) || !/^PLATFORM_ID="?platform:el\d\d/m.test(release))
    return { commands: [await installCommand(packages)] };
  const others = packages.filter((name) => name !== CNI_PACKAGE);
  return {
    fix: `This system has no package with the CNI plugins. Unpack them from ${CNI_RELEASES} into /opt/cni/bin.`,
    commands: others.length === 0 ? [] : [await installCommand(others)],
  };
}

export function isRoot(): boolean {
  return process.getuid?.() === 0;
}
