// Finds the host's ports that firewalld opens to containers.
import { RULES_OUTPUT_BYTES_MAX } from "../networks/limits.ts";
import { runProgram } from "../networks/programs.ts";
import { isFirewalldRunning } from "./firewalld-client.ts";
import { parseNftables } from "./nftables.ts";
import { evaluate, type Packet } from "./rules.ts";

export interface PortRange extends Pick<Packet, "protocol"> {
  readonly first: number;
  readonly last: number;
}

const PORT_COUNT = 65_536;

/** Null unless firewalld is running. A port counts as closed if its rules cannot be read or evaluated. */
export async function readOpenPorts(
  source: string,
  destination: string,
): Promise<readonly PortRange[] | null> {
  if (!(await isFirewalldRunning())) return null;
  const argv = ["nft", "--json", "list", "table", "inet", "firewalld"];
  const { succeeded, stdout } = await runProgram(argv, {}, "", RULES_OUTPUT_BYTES_MAX);
  const input = succeeded ? parseNftables(stdout).find(({ hook }) => hook === "input") : undefined;
  if (input === undefined) return [];
  const packet = { family: 4, source, destination, device: "veth0" } as const;
  return splitPorts(stdout).filter(
    ({ protocol, first }) => evaluate(input, { ...packet, protocol, port: first }).kind === "accepted",
  );
}

/** Splits all ports into ranges within which the rules make no difference. */
function splitPorts(rules: string): readonly PortRange[] {
  const named = (
    rules
      .match(/"dport"\}\}, "right": [^}]+/g)
      ?.join()
      .match(/\d+/g) ?? []
  ).map(Number);
  const starts = [...new Set([0, ...named, ...named.map((port) => port + 1)])]
    .filter((port) => port < PORT_COUNT)
    .sort((a, b) => a - b);
  return (["tcp", "udp"] as const).flatMap((protocol) =>
    starts.map((first, i) => ({ protocol, first, last: (starts[i + 1] ?? PORT_COUNT) - 1 })),
  );
}
