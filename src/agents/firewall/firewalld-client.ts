// Calls firewalld's D-Bus API, which firewalld.dbus(5) describes. busctl starts much faster than firewall-cmd.
import { existsSync } from "node:fs";
import { runOrThrow } from "../networks/programs.ts";

const NAME = "org.fedoraproject.FirewallD1";
const ROOT = "/org/fedoraproject/FirewallD1";
const BUS = ["org.freedesktop.DBus", "/org/freedesktop/DBus", "org.freedesktop.DBus"];
/** Hosts without one of these need no call. */
const REQUIRED_PATHS = ["/etc/firewalld", "/run/dbus/system_bus_socket"];

/** The settings of a zone or a policy, each with its D-Bus type. firewalld may omit empty lists. */
export type Settings = Readonly<Record<string, { readonly type: string; readonly data: unknown }>>;

export async function isFirewalldRunning(): Promise<boolean> {
  return REQUIRED_PATHS.every(existsSync) && (await busctl<boolean>([...BUS, "NameHasOwner", "s", NAME]));
}

export async function firewalldMajorVersion(): Promise<number> {
  const { data } = await busctl<{ data: string }>([
    NAME,
    ROOT,
    "org.freedesktop.DBus.Properties",
    "Get",
    "ss",
    NAME,
    "version",
  ]);
  return Number.parseInt(data, 10);
}

/**
 * @param method with its interface, as in `zone.getSources`. Those of `config` use the permanent configuration.
 * @param object the path of a permanent zone or policy
 */
export function callFirewalld<T>(
  method: string,
  args: readonly (string | Settings)[] = [],
  object = method.startsWith("config.") ? `${ROOT}/config` : ROOT,
): Promise<T> {
  const parts = [NAME, ...method.split(".")];
  const signature = args.map((each) => (typeof each === "string" ? "s" : "a{sv}")).join("");
  const values = args.flatMap((each) => (typeof each === "string" ? each : encode(each)));
  return busctl([NAME, object, parts.slice(0, -1).join("."), ...parts.slice(-1), signature, ...values]);
}

function encode(settings: Settings): readonly string[] {
  const entries = Object.entries(settings).map(([key, { type, data }]) => [
    key,
    type,
    ...(Array.isArray(data) ? [data.length, ...data.flat()] : [data]),
  ]);
  return [entries.length, ...entries.flat()].map(String);
}

async function busctl<T>(args: readonly string[]): Promise<T> {
  const output = await runOrThrow(["busctl", "--json=short", "--auto-start=no", "--", "call", ...args]).catch(
    (error: Error) => {
      throw new Error(`the request ${args[3]} for firewalld failed: ${error.message}`, { cause: error });
    },
  );
  return (output.trim() === "" ? undefined : JSON.parse(output).data[0]) as T;
}
