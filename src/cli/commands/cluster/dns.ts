// `tepui dns`: lists and resolves the DNS names of tasks, without needing dig.
import { Command } from "commander";
import { EXIT } from "../../../host/exit-codes.ts";
import { formatAddress } from "../../../kernel/address.ts";
import { clusterTarget, queryLeader } from "../../client/masters.ts";
import { type OperatorFlags, operatorSettings } from "../../flags/client-settings.ts";
import { withSettings } from "../../flags/settings.ts";
import { tableOf } from "../../output/table.ts";
import { type Line, print, printJson, printResult } from "../../output/terminal.ts";
import { watchSetting, withWatch } from "../../output/watch.ts";

/** Per table row. */
const ADDRESSES_PER_ROW_MAX = 4;

interface DnsRecord {
  readonly name: string;
  readonly host: string;
  readonly rtype: "A" | "AAAA" | "SRV";
}

/** The response of `/v1/enumerate`. */
interface EnumerateResponse {
  readonly frameworks: readonly {
    readonly tasks: readonly { readonly records: readonly DnsRecord[] }[];
  }[];
}

export interface DnsRow {
  readonly name: string;
  /** IP addresses, or one `address:port` for each port. */
  readonly places: readonly string[];
}

export function dnsCommand(): Command {
  const command = new Command("dns").description("list and resolve the DNS names of tasks");
  withSettings(command.command("ls"), [watchSetting, ...operatorSettings])
    .description("list the DNS names of all tasks and their addresses")
    .argument("[filter...]", "show only names that contain one of these terms")
    .action(withWatch(list));
  withSettings(command.command("lookup"), operatorSettings)
    .description("resolve a name; exits with code 1 if it has no records")
    .argument("<name>", "such as web.marathon.mesos or _web._tcp.marathon.mesos; the domain is optional")
    .action(lookup);
  return command;
}

async function list(filters: readonly string[], flags: OperatorFlags): Promise<void> {
  const rows = toDnsRows((await query("enumerate", flags)) as EnumerateResponse);
  const terms = filters.map((term) => term.toLowerCase());
  const matching = rows.filter(({ name }) => terms.length === 0 || terms.some((term) => name.includes(term)));
  printResult(flags, matching, matching.length === 0 ? "No matching DNS names." : dnsTable(matching));
}

/** One row for all instances of a task. An unhealthy instance is listed under its per-task name. */
export function toDnsRows({ frameworks }: EnumerateResponse): readonly DnsRow[] {
  const addressesByName = new Map<string, Set<string>>();
  for (const { records } of frameworks.flatMap(({ tasks }) => tasks)) {
    const [first] = records;
    if (first === undefined || first.rtype === "SRV") continue;
    const known = addressesByName.get(first.name) ?? new Set();
    addressesByName.set(first.name, known);
    const ports = portsOf(first.name, records);
    for (const { host, rtype } of records.filter(({ name }) => name === first.name)) {
      if (rtype === "SRV") continue;
      if (ports.length === 0) known.add(host);
      for (const port of ports) known.add(formatAddress({ host, port }));
    }
  }
  return [...addressesByName]
    .map(([name, all]) => ({ name: name.replace(/\.$/, ""), places: [...all].sort() }))
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}

/** The ports of `web.marathon.mesos.` are in the SRV records of `_web._tcp.marathon.mesos.`. */
function portsOf(name: string, records: readonly DnsRecord[]): readonly number[] {
  const [label = "", ...rest] = name.split(".");
  const services = ["tcp", "udp"].map((protocol) => [`_${label}`, `_${protocol}`, ...rest].join("."));
  const ports = records.filter((record) => services.includes(record.name)).map(({ host }) => parsePort(host));
  return [...new Set(ports)];
}

function parsePort(address: string): number {
  return Number(address.slice(address.lastIndexOf(":") + 1));
}

export function dnsTable(rows: readonly DnsRow[]): readonly Line[] {
  return tableOf(rows, { NAME: ({ name }) => name, ADDRESSES: ({ places }) => formatPlaces(places) });
}

function formatPlaces(places: readonly string[]): string {
  const more = places.length - ADDRESSES_PER_ROW_MAX;
  return `${places.slice(0, ADDRESSES_PER_ROW_MAX).join(", ")}${more > 0 ? ` and ${more} more` : ""}`;
}

async function lookup(input: string, flags: OperatorFlags): Promise<void> {
  const { Domain: domain } = (await query("config", flags)) as { readonly Domain: string };
  const bare = input.trim().toLowerCase().replace(/\.$/, "");
  const name = bare === domain || bare.endsWith(`.${domain}`) ? bare : `${bare}.${domain}`;
  const [hosts, services] = await Promise.all([
    query(`hosts/${encodeURIComponent(name)}`, flags),
    query(`services/${encodeURIComponent(name)}`, flags),
  ]);
  const addresses = (hosts as readonly { readonly ip: string }[]).map(({ ip }) => ip);
  const ports = (services as readonly { readonly ip: string; readonly port: string }[]).map(({ ip, port }) =>
    port === "" ? "" : formatAddress({ host: ip, port: Number(port) }),
  );
  const places = [...addresses, ...ports].filter((address) => address !== "");
  if (places.length === 0) process.exitCode = EXIT.failed;
  if (flags.json === true) printJson({ name, places });
  else print(places.length === 0 ? `${name} has no records; run tepui dns ls to list the names` : places);
}

/** Queries Mesos-DNS' HTTP API through the leader's own API. */
function query(path: string, flags: OperatorFlags): Promise<unknown> {
  return queryLeader(`/tepui/v1/dns/${path}`, clusterTarget(flags));
}
