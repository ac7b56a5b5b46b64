// Parses `--default-container-dns` in Mesos' format: DNS settings per network, used unless the CNI result has its own.
import { isObject } from "./configurations.ts";
import { type Dns, readDns } from "./results.ts";
import type { NetworkWish } from "./types.ts";

interface Row {
  readonly list: "mesos" | "docker";
  readonly mode: string;
  /** Undefined for the fallback entry, which applies to networks without their own. */
  readonly network: string | undefined;
  readonly dns: Dns;
}

export type DefaultDns = readonly Row[];

const MODES = { mesos: ["CNI"], docker: ["BRIDGE", "USER"] } as const;

/** @throws Error if the value is invalid */
export function parseDefaultDns(text: string): DefaultDns {
  const whole: unknown = JSON.parse(text);
  if (!isObject(whole)) throw new Error('expected an object with the lists "mesos" and "docker"');
  const strange = Object.keys(whole).find((key) => key !== "mesos" && key !== "docker");
  if (strange !== undefined) throw new Error(`unknown key "${strange}"; expected only "mesos" and "docker"`);
  return (["mesos", "docker"] as const).flatMap((list) => {
    const rows = whole[list] ?? [];
    if (!Array.isArray(rows)) throw new Error(`"${list}" must be a list`);
    return rows.map((row: unknown) => readRow(list, row));
  });
}

function readRow(list: Row["list"], row: unknown): Row {
  const { network_mode: mode, network_name: network, dns } = isObject(row) ? row : {};
  const modes: readonly unknown[] = MODES[list];
  if (typeof mode !== "string" || !modes.includes(mode))
    throw new Error(`"network_mode" in "${list}" must be ${modes.join(" or ")}`);
  const servers = readDns(dns);
  if (Object.values(servers).every((value) => value.length === 0))
    throw new Error(
      `an entry in "${list}" has no "nameservers", "search", "domain" or "options" in its "dns"`,
    );
  return {
    list,
    mode,
    network: typeof network === "string" && network !== "" ? network : undefined,
    dns: servers,
  };
}

export function defaultDnsOf(rows: DefaultDns, { name, docker }: NetworkWish): Dns | null {
  const fitting = rows.filter(({ list, mode }) =>
    docker === undefined ? list === "mesos" : list === "docker" && mode === docker,
  );
  const row =
    fitting.find(({ network }) => network === name) ?? fitting.find(({ network }) => network === undefined);
  return row?.dns ?? null;
}
