// Parses `--default-container-dns` in Mesos' format: DNS settings per network, used unless the CNI result has its own.

import type { NetworkRequest } from "../../contract/container-options/network-types.ts";
import { isObject } from "../../kernel/is-object.ts";
import { type Dns, readDns } from "./results.ts";

interface DnsEntry {
  readonly list: "mesos" | "docker";
  readonly mode: string;
  /** Undefined for the fallback entry, which applies to networks without their own. */
  readonly network: string | undefined;
  readonly dns: Dns;
}

export type DefaultDns = readonly DnsEntry[];

const MODES = { mesos: ["CNI"], docker: ["BRIDGE", "USER"] } as const;

/** @throws Error if the value is invalid */
export function parseDefaultDns(text: string): DefaultDns {
  const document: unknown = JSON.parse(text);
  if (!isObject(document)) throw new Error('expected an object with the lists "mesos" and "docker"');
  const unknownKey = Object.keys(document).find((key) => key !== "mesos" && key !== "docker");
  if (unknownKey !== undefined)
    throw new Error(`unknown key "${unknownKey}"; expected only "mesos" and "docker"`);
  return (["mesos", "docker"] as const).flatMap((list) => {
    const entries = document[list] ?? [];
    if (!Array.isArray(entries)) throw new Error(`"${list}" must be a list`);
    return entries.map((entry: unknown) => parseEntry(list, entry));
  });
}

function parseEntry(list: DnsEntry["list"], entry: unknown): DnsEntry {
  const { network_mode: mode, network_name: network, dns } = isObject(entry) ? entry : {};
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

export function defaultDnsOf(entries: DefaultDns, { name, docker }: NetworkRequest): Dns | null {
  const matching = entries.filter(({ list, mode }) =>
    docker === undefined ? list === "mesos" : list === "docker" && mode === docker,
  );
  const entry =
    matching.find(({ network }) => network === name) ?? matching.find(({ network }) => network === undefined);
  return entry?.dns ?? null;
}
