// Reads the host's links, routes and sysctls, and describes and makes the changes that they need. Finding a repair
// changes nothing, so `tepui doctor` reports what the agent would repair.
import { readFile, writeFile } from "node:fs/promises";
import { join, relative } from "node:path";
import { ROUTES_OUTPUT_BYTES_MAX } from "./limits.ts";
import { runOrThrow, runProgram } from "./programs.ts";

export type Repair = {
  /** What is wrong, as a sentence for the operator. */
  readonly problem: string;
} & (
  | { readonly kind: "sysctl"; readonly path: string; readonly value: string }
  | { readonly kind: "program"; readonly argv: readonly string[] }
  | {
      /** The commands of the kind `container` are for `ip`. They may fail, because the container may have just exited. */
      readonly kind: "ip" | "bridge" | "container";
      readonly commands: readonly string[];
      /** For the kind `container`: the path of the network namespace, unless it is the host's. */
      readonly namespace?: string;
    }
);

/** From `ip -json link` and `ip -json address`. */
export interface Link {
  readonly ifname: string;
  readonly mtu: number;
  readonly flags: readonly string[];
  readonly address?: string;
  readonly ifalias?: string;
  readonly master?: string;
  readonly addr_info?: readonly { readonly local?: string }[];
  readonly linkinfo?: { readonly info_data?: { readonly local?: string } };
}

export interface Route {
  readonly dst: string;
  readonly dev?: string;
  readonly gateway?: string;
  readonly prefsrc?: string;
  readonly metrics?: readonly { readonly mtu?: number }[];
}

/** Runs several queries in one process, and returns the rows of each. */
export async function queryIp<Rows extends readonly object[]>(
  queries: { readonly [I in keyof Rows]: string },
  options: readonly string[] = [],
): Promise<{ readonly [I in keyof Rows]: readonly Rows[I][] }> {
  const output = await runOrThrow(
    ["ip", "-json", ...options, "-batch", "-"],
    {},
    `${queries.join("\n")}\n`,
    ROUTES_OUTPUT_BYTES_MAX,
  );
  // ip prints an empty object for each link that a filter excludes.
  const parse = (line: string) => (JSON.parse(line) as object[]).filter((row) => Object.keys(row).length > 0);
  return output.trim().split("\n").map(parse) as never;
}

/** The query for a device's routes. In a batch, iproute2 6.15 also lists blackhole routes unless the query has a type. */
export function routesOf(device: string): string {
  return `route show dev ${device} type unicast`;
}

/** A repair that runs the commands, or none if there are no commands. */
export function repairWith(
  kind: "ip" | "bridge" | "container",
  problem: string,
  commands: readonly string[],
): readonly Repair[] {
  return commands.length === 0 ? [] : [{ kind, problem, commands }];
}

/**
 * @param name relative to /proc/sys/net/ipv4. That of a device that is gone needs no repair.
 * @param isNew an earlier repair creates the device
 */
export async function sysctlRepairs(name: string, value = "1", isNew = false): Promise<readonly Repair[]> {
  const path = join("/proc/sys/net/ipv4", name);
  const current = (await readFile(path, "latin1").catch(() => value)).trim();
  const problem = `the sysctl ${relative("/proc/sys", path).replaceAll("/", ".")} is ${isNew ? "not set" : current}`;
  return isNew || current !== value ? [{ kind: "sysctl", problem, path, value }] : [];
}

/** Turning on `ip_forward` also turns on forwarding for every device. */
export async function forwardingRepairs(devices: readonly string[]): Promise<readonly Repair[]> {
  const all = await sysctlRepairs("ip_forward");
  if (all.length > 0) return all;
  return (await Promise.all(devices.map((device) => sysctlRepairs(`conf/${device}/forwarding`)))).flat();
}

/** Makes the repairs in order. Rejects at the first one that fails, with its problem. */
export async function applyRepairs(repairs: readonly Repair[]): Promise<void> {
  for (const repair of repairs)
    await apply(repair).catch((error: Error) => {
      throw new Error(`${repair.problem}, and the repair failed: ${error.message}`, { cause: error });
    });
}

async function apply(repair: Repair): Promise<void> {
  if (repair.kind === "sysctl") await writeFile(repair.path, repair.value);
  else if (repair.kind === "program") await runOrThrow(repair.argv);
  else if (repair.kind !== "container") await runBatch(repair.kind, repair.commands);
  else {
    const enter = repair.namespace === undefined ? [] : ["nsenter", `--net=${repair.namespace}`];
    await runProgram([...enter, "ip", "-force", "-batch", "-"], {}, `${repair.commands.join("\n")}\n`);
  }
}

export async function runBatch(program: "ip" | "bridge", commands: readonly string[]): Promise<void> {
  if (commands.length > 0) await runOrThrow([program, "-batch", "-"], {}, `${commands.join("\n")}\n`);
}
