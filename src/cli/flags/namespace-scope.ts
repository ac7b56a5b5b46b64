// `--namespace`: resolves the relative names that a client command is given. A member's only namespace is the default.

import { type Command, InvalidArgumentError } from "commander";
import { namespaceNameOf } from "../../contract/auth/namespaces.ts";
import type { NamespaceInfo } from "../../contract/namespace-listing.ts";
import type { NamespaceFlags } from "../../host/definitions/namespace-scope.ts";
import { closestMatch } from "../../kernel/suggest.ts";
import { callLeader, electionTarget } from "../client/masters.ts";
import { toOption } from "./setting-values.ts";

export type { NamespaceFlags };

export type Qualify = (
  name: string,
  flags: NamespaceFlags & { readonly master: readonly string[] },
) => string | Promise<string>;

/**
 * Adds `--namespace` to a command that already has its settings, because the default depends on the saved login.
 * @param qualify applied to the command's `name` argument, its `--name`, and the jobs of `--after`
 */
export function withNamespace(
  command: Command,
  qualify?: Qualify,
  description = "namespace to work in; names are relative to it",
): Command {
  const option = toOption({
    flags: "--namespace <name>",
    description,
    defaultText: "your namespace, if you are a member of one",
    parse: parseNamespace,
  });
  return command.addOption(option).hook("preAction", async () => {
    await (command.getOptionValue("namespace") ? assertExists(command) : setDefault(command));
    if (qualify !== undefined) await qualifyNames(command, (name) => qualify(name, command.opts()));
  });
}

/** An empty variable selects no namespace. */
function parseNamespace(text: string): string {
  const name = text
    .trim()
    .toLowerCase()
    .replace(/^\/|\/$/g, "");
  if (/^[\w-]*$/.test(name)) return name;
  throw new InvalidArgumentError("It must be the name of a namespace, such as shop.");
}

/** A mistyped name would show empty lists, and create services outside any namespace. */
async function assertExists(command: Command): Promise<void> {
  const { namespace, master } = command.opts();
  const names = needsNoMaster(command) ? undefined : (await fetchNamespaces(master))?.map(({ name }) => name);
  if (names === undefined || names.includes(namespace)) return;
  const nearest = closestMatch(namespace, names);
  const hint = nearest === null ? "see tepui namespace ls" : `did you mean ${nearest}?`;
  throw new Error(`namespace ${namespace} not found; ${hint}`);
}

/** Undefined if the masters do not list them. The command itself reports masters that do not respond. */
export async function fetchNamespaces(
  masters: readonly string[],
): Promise<readonly NamespaceInfo[] | undefined> {
  const target = electionTarget(masters);
  return (await callLeader(target, "GET /tepui/v1/namespaces").catch(() => undefined))?.namespaces;
}

function needsNoMaster(command: Command): boolean {
  const { services, log } = command.opts();
  return (
    log !== undefined || (services !== undefined && command.getOptionValueSource("master") === "default")
  );
}

async function setDefault(command: Command): Promise<void> {
  const namespaces = await fetchOwnNamespaces(command);
  command.setOptionValue("namespace", namespaces.length === 1 ? namespaces[0] : undefined);
  if (namespaces.length > 1) command.setOptionValue("memberOf", namespaces);
}

/** Empty for a principal with a cluster-wide role. The command itself reports masters that do not respond. */
async function fetchOwnNamespaces(command: Command): Promise<readonly string[]> {
  const { TEPUI_TOKEN, TEPUI_PRINCIPAL, TEPUI_CERT } = process.env;
  const { master } = command.opts();
  if (!(TEPUI_TOKEN || TEPUI_PRINCIPAL || TEPUI_CERT) || needsNoMaster(command)) return [];
  const target = electionTarget(master);
  const { role, memberships = [] } =
    (await callLeader(target, "GET /tepui/v1/whoami").catch(() => null)) ?? {};
  return role === "member" ? memberships.map(({ namespace }) => namespace) : [];
}

async function qualifyNames(command: Command, qualify: (name: string) => ReturnType<Qualify>): Promise<void> {
  const qualified = (value: unknown): unknown =>
    Array.isArray(value)
      ? Promise.all(value.map(qualified))
      : typeof value === "string"
        ? qualify(value)
        : value;
  const at = command.registeredArguments.findIndex((argument) => argument.name() === "name");
  if (at >= 0) command.processedArgs[at] = await qualified(command.processedArgs[at]);
  for (const key of ["name", "after"]) {
    const source = command.getOptionValueSource(key);
    if (source !== undefined)
      command.setOptionValueWithSource(key, await qualified(command.getOptionValue(key)), source);
  }
}

/** Whether a list includes the path or role. */
export function isInScope(path: string, { namespace }: NamespaceFlags): boolean {
  return namespace === undefined || namespaceNameOf(path) === namespace;
}

/** Lets `run web --image nginx` stand for `run --name web --image nginx`. Must precede `withNamespace`. */
export function withPositionalName(command: Command): Command {
  return command.hook("preAction", () => {
    const [first = "", ...rest] = command.processedArgs[0] as readonly string[];
    const separator = process.argv.indexOf("--");
    const isCommand = separator >= 0 && process.argv.length - separator - 1 > rest.length;
    if (command.getOptionValue("name") !== undefined || isCommand || !/^[\w./-]+$/.test(first)) return;
    command.setOptionValueWithSource("name", first, "cli");
    command.processedArgs[0] = rest;
  });
}
