// The tokens that `tepui login` saves, one per cluster, in a file that only the user can read.

import { readFile } from "node:fs/promises";
import { homedir } from "node:os";
import { join } from "node:path";
import { isLocal } from "../../contract/known-masters.ts";
import { writePrivately } from "../../files/replace.ts";
import { rememberMasters } from "../../host/net/saved-masters.ts";

export interface Login {
  /** `host:port` of the cluster's masters. */
  readonly masters: readonly string[];
  readonly principal: string;
  readonly token: string;
  /** The CA certificate in PEM format, if the cluster uses HTTPS. */
  readonly ca?: string;
}

/** Keyed by cluster ID. */
type Logins = Readonly<Record<string, Login>>;

/** Applies the saved login for these masters. A credential or CA from the environment takes precedence. */
export async function useLogin(masters: readonly string[]): Promise<void> {
  // Later requests of this command, such as those for agent tickets, read the masters from here.
  process.env.TEPUI_MASTER = masters.join(",");
  // A local address may lead to another cluster tomorrow, and a task must not write to its agent's home directory.
  if (!masters.some(isLocal) && process.env.MESOS_SANDBOX === undefined)
    rememberMasters(masters, configDirectory());
  const { TEPUI_TOKEN, TEPUI_PRINCIPAL, TEPUI_CERT, TEPUI_CA } = process.env;
  const hasCredential = Boolean(TEPUI_TOKEN || TEPUI_PRINCIPAL || TEPUI_CERT);
  if (hasCredential && TEPUI_CA) return;
  const login = (await findLogin(masters))?.login;
  if (login === undefined) return;
  if (!hasCredential) process.env.TEPUI_TOKEN = login.token;
  if (!TEPUI_CA && login.ca !== undefined) process.env.TEPUI_CA = login.ca;
}

function matchesAnyMaster(login: Login | null, masters: readonly string[]): boolean {
  return login?.masters.some((master) => masters.includes(master)) === true;
}

export async function findLogin(
  masters: readonly string[],
): Promise<{ readonly cluster: string; readonly login: Login } | undefined> {
  const found = Object.entries(await readLogins()).find(([, login]) => matchesAnyMaster(login, masters));
  return found === undefined ? undefined : { cluster: found[0], login: found[1] };
}

/**
 * Also removes the logins of other clusters that used one of the same master addresses.
 * @param login null to remove the login
 */
export async function saveLogin(cluster: string, login: Login | null): Promise<void> {
  const { [cluster]: _before, ...rest } = await readLogins();
  const others = Object.fromEntries(
    Object.entries(rest).filter(([, each]) => !matchesAnyMaster(login, each.masters)),
  );
  const logins = { ...others, ...(login === null ? {} : { [cluster]: login }) };
  await writePrivately(loginsFile(), `${JSON.stringify(logins, null, 2)}\n`);
}

export function configDirectory(): string {
  return join(process.env.XDG_CONFIG_HOME || join(homedir(), ".config"), "tepui");
}

export function loginsFile(): string {
  return join(configDirectory(), "logins.json");
}

/** @throws Error if the file is not valid JSON */
async function readLogins(): Promise<Logins> {
  const text = await readFile(loginsFile(), "utf8").catch((error: NodeJS.ErrnoException) => {
    if (error.code === "ENOENT") return "{}";
    throw error;
  });
  try {
    return JSON.parse(text) as Logins;
  } catch {
    throw new Error(`${loginsFile()} is not valid JSON; delete it and run tepui login again`);
  }
}
