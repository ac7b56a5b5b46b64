// The versions of Kubernetes and containerd that Tepui supports. An older program is refused. A newer one gets a warning,
// because it usually works, and an update of the host's packages must not keep all nodes from starting.
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import type { ProgramName } from "../model.ts";
import { PROGRAM_VERSION_TIMEOUT_MS } from "./limits.ts";

/** Minor versions, inclusive. Mutating admission policies are beta, and usable, from Kubernetes 1.34. */
const SUPPORTED = {
  Kubernetes: { oldest: "1.34", newest: "1.37" },
  containerd: { oldest: "1.6", newest: "2.4" },
} as const;

/** Such as `v1.34.3`, by program. CoreDNS has no supported range, so its version is not read. */
export type Versions<Name extends ProgramName = ProgramName> = Readonly<
  Record<Exclude<Name, "coredns">, string>
>;

export interface VersionProblem {
  readonly isFatal: boolean;
  /** Continues a sentence that starts with the agent. */
  readonly message: string;
}

/** Compares major and minor versions. False if `version` is not a version. */
export function isAtLeast(version: string, minimum: string): boolean {
  return ordinalOf(version) >= ordinalOf(minimum);
}

/**
 * @param paths the programs, by name
 * @throws Error that names the agent, each program that is too old, its version and the supported range
 */
export async function requireVersions<Name extends ProgramName>(
  paths: Readonly<Record<Name, string>>,
  hostname: string,
): Promise<Versions<Name>> {
  const versions = await readVersions(paths);
  const fatal = versionProblems(versions).filter(({ isFatal }) => isFatal);
  if (fatal.length > 0)
    throw new Error(`Agent ${hostname} ${fatal.map(({ message }) => message).join(", and ")}`);
  return versions;
}

export async function readVersions<Name extends ProgramName>(
  paths: Readonly<Record<Name, string>>,
): Promise<Versions<Name>> {
  const read = async ([name, path]: [string, string]) => [name, await readVersion(path)];
  const entries = Object.entries<string>(paths).filter(([name]) => name !== "coredns");
  return Object.fromEntries(await Promise.all(entries.map(read)));
}

/** Programs of one version share a message. */
export function versionProblems(versions: Partial<Versions>): readonly VersionProblem[] {
  const productOf = (name: string) => (name === "containerd" ? "containerd" : "Kubernetes");
  const groups = Map.groupBy(Object.entries(versions), ([name, version]) => `${productOf(name)} ${version}`);
  return [...groups.values()].flatMap((group) => {
    const [name = "", version = ""] = group[0] ?? [];
    const product = productOf(name);
    const { oldest, newest } = SUPPORTED[product];
    if (isAtLeast(version, oldest) && isAtLeast(newest, version)) return [];
    const names = group.map(([each]) => each).join(", ");
    const message = `has ${names} ${version}, but Tepui supports ${product} ${oldest} to ${newest}`;
    return [{ isFatal: !isAtLeast(version, oldest), message }];
  });
}

async function readVersion(path: string): Promise<string> {
  try {
    const { stdout } = await promisify(execFile)(path, ["--version"], {
      timeout: PROGRAM_VERSION_TIMEOUT_MS,
    });
    const number = /\d+\.\d+\.\d+/.exec(stdout)?.[0];
    return number === undefined ? `of an unknown version (${path} --version prints none)` : `v${number}`;
  } catch {
    return `of an unknown version (${path} --version failed)`;
  }
}

function ordinalOf(version: string): number {
  const [, major, minor] = /^v?(\d+)\.(\d+)/.exec(version) ?? [];
  return Number(major) * 1000 + Number(minor);
}
