// `tepui names`: by which names tasks are found, for people and for machines without dig.
import { Command } from "commander";
import { EXIT } from "../host/exit-codes.ts";
import { addressText, readAddress } from "../kernel/address.ts";
import { expectOk, request } from "./client/http.ts";
import { clusterTarget, findLeader, queryLeader } from "./client/masters.ts";
import { type OperatorFlags, operatorSettings } from "./client/settings.ts";
import { withSettings } from "./settings.ts";
import { table } from "./table.ts";
import { type Line, print, printJson } from "./terminal.ts";
import { watched, watchSetting } from "./watch.ts";

const ANSWER_TIMEOUT_MS = 30_000;
/** In a line of the table. */
const PLACES_SHOWN_MAX = 4;

interface ListedRecord {
  readonly name: string;
  readonly host: string;
  readonly rtype: "A" | "AAAA" | "SRV";
}

/** Of `/v1/enumerate`. */
interface ListedNames {
  readonly frameworks: readonly {
    readonly tasks: readonly { readonly records: readonly ListedRecord[] }[];
  }[];
}

export interface NameRow {
  readonly name: string;
  /** Addresses, with a port for each that is open there. */
  readonly places: readonly string[];
}

export function namesCommand(): Command {
  const command = new Command("dns").description("show by which names tasks are found (DNS)");
  withSettings(
    command
      .command("ls")
      .description("the names of all tasks, and where they lead")
      .argument("[word...]", "only names with one of these in them")
      .action(watched(list)),
    [watchSetting, ...operatorSettings],
  );
  withSettings(
    command
      .command("lookup")
      .description("where a name leads; ends with code 1 if nowhere")
      .argument("<name>", "such as web.marathon.mesos or _web._tcp.marathon.mesos; it may lack the domain")
      .action(look),
    operatorSettings,
  );
  return command;
}

async function list(words: readonly string[], flags: OperatorFlags): Promise<void> {
  const ask = await namesClient(flags);
  const rows = namesIn((await ask("enumerate")) as ListedNames);
  const wanted = words.map((word) => word.toLowerCase());
  const shown = rows.filter(({ name }) => wanted.length === 0 || wanted.some((word) => name.includes(word)));
  if (flags.json === true) printJson(shown);
  else print(shown.length === 0 ? "No running task has such a name." : namesTable(shown));
}

/** One for all instances of a task; an unhealthy one is there by its own. */
export function namesIn({ frameworks }: ListedNames): readonly NameRow[] {
  const places = new Map<string, Set<string>>();
  for (const { records } of frameworks.flatMap(({ tasks }) => tasks)) {
    const [first] = records;
    if (first === undefined || first.rtype === "SRV") continue;
    const known = places.get(first.name) ?? new Set();
    places.set(first.name, known);
    const ports = portsOf(first.name, records);
    for (const { host, rtype } of records.filter(({ name }) => name === first.name)) {
      if (rtype === "SRV") continue;
      if (ports.length === 0) known.add(host);
      for (const port of ports) known.add(addressText({ host, port }));
    }
  }
  return [...places]
    .map(([name, all]) => ({ name: name.replace(/\.$/, ""), places: [...all].sort() }))
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}

/** `web.marathon.mesos.` has those of `_web._tcp.marathon.mesos.`. */
function portsOf(name: string, records: readonly ListedRecord[]): readonly number[] {
  const [label = "", ...rest] = name.split(".");
  const services = ["tcp", "udp"].map((protocol) => [`_${label}`, `_${protocol}`, ...rest].join("."));
  const ports = records.filter((record) => services.includes(record.name)).map(({ host }) => portIn(host));
  return [...new Set(ports)];
}

function portIn(place: string): number {
  return Number(place.slice(place.lastIndexOf(":") + 1));
}

export function namesTable(rows: readonly NameRow[]): readonly Line[] {
  return table(
    ["NAME", "LEADS TO"],
    rows.map(({ name, places }) => {
      const more = places.length - PLACES_SHOWN_MAX;
      return [name, `${places.slice(0, PLACES_SHOWN_MAX).join(", ")}${more > 0 ? ` and ${more} more` : ""}`];
    }),
  );
}

async function look(asked: string, flags: OperatorFlags): Promise<void> {
  const ask = await namesClient(flags);
  const { Domain: domain } = (await ask("config")) as { readonly Domain: string };
  const bare = asked.trim().toLowerCase().replace(/\.$/, "");
  const name = bare === domain || bare.endsWith(`.${domain}`) ? bare : `${bare}.${domain}`;
  const [hosts, services] = await Promise.all([
    ask(`hosts/${encodeURIComponent(name)}`),
    ask(`services/${encodeURIComponent(name)}`),
  ]);
  const addresses = (hosts as readonly { readonly ip: string }[]).map(({ ip }) => ip);
  const ports = (services as readonly { readonly ip: string; readonly port: string }[]).map(({ ip, port }) =>
    port === "" ? "" : addressText({ host: ip, port: Number(port) }),
  );
  const places = [...addresses, ...ports].filter((place) => place !== "");
  if (places.length === 0) process.exitCode = EXIT.failed;
  if (flags.json === true) printJson({ name, places });
  else print(places.length === 0 ? `${name} leads nowhere; tepui names ls shows what does` : places);
}

/** @returns what asks the leader's names, at the address that it has now */
async function namesClient(flags: OperatorFlags): Promise<(path: string) => Promise<unknown>> {
  const patience = clusterTarget(flags);
  const { flags: settings } = (await queryLeader("/flags", patience)) as {
    readonly flags: Record<string, string>;
  };
  const port = Number(settings.dns_http_port);
  const leader = readAddress(await findLeader(patience), null);
  if (!Number.isInteger(port) || !leader.ok)
    throw new Error("the leading master has no --dns-http-port, by which names could be listed");
  const base = `http://${addressText({ host: leader.value.host, port })}/v1`;
  return (path) => answerAt(`${base}/${path}`);
}

/** Without our credentials: it asks for none, and speaks plain HTTP. */
async function answerAt(url: string): Promise<unknown> {
  const response = await request(url, { isPlain: true, timeoutMs: ANSWER_TIMEOUT_MS }).catch(
    (error: unknown) => {
      throw new Error(`nobody answers at ${url}; the master's log says why (names.port-taken)`, {
        cause: error,
      });
    },
  );
  return JSON.parse(expectOk(response));
}
