// `tepui secret`: manages the secrets of services and jobs. Values are write-only.

import { isUtf8 } from "node:buffer";
import { readFile } from "node:fs/promises";
import { Command } from "commander";
import { absolutePath } from "../../../frameworks/shared/definitions/paths.ts";
import { qualifyPath } from "../../../host/definitions/namespace-scope.ts";
import { createServicesClient } from "../../client/services.ts";
import { jsonSetting, type ServiceFlags, serviceSettings } from "../../flags/client-settings.ts";
import { fetchNamespaces, isInScope, withNamespace } from "../../flags/namespace-scope.ts";
import { withSettings } from "../../flags/settings.ts";
import { table } from "../../output/table.ts";
import { print, printJson } from "../../output/terminal.ts";
import { addShow } from "../show.ts";
import { readSecret } from "./secret-input.ts";

const PATH = "/v2/secrets";
const settings = [...serviceSettings, jsonSetting];

interface SecretView {
  readonly name: string;
  readonly version: number;
}

export function secretCommand(): Command {
  const command = new Command("secret").description("set, list and remove the secrets of services and jobs");
  withSettings(command.command("set"), [
    { flags: "--from-file <path>", description: "read the value from this text file, unchanged" },
    ...settings,
  ])
    .description("set a secret from a prompt, standard input or a file")
    .argument("<name>", "a path such as shop/db-password")
    .allowExcessArguments()
    .action(set);
  withSettings(command.command("ls").description("list the names of secrets").action(list), settings);
  withSettings(showCommand(command), settings);
  withSettings(command.command("rm"), settings)
    .description("remove a secret")
    .argument("<name>", "name of the secret")
    .action(remove);
  for (const subcommand of command.commands) withNamespace(subcommand, qualifyPath);
  return command;
}

function showCommand(group: Command): Command {
  return addShow(group, {
    noun: "secret",
    description: "show a secret's version, but not its value",
    argument: ["<name>", "name of the secret"],
    fetch: fetchSecrets,
    namesOf: ({ name }) => [absolutePath(name)],
    resolve: (name) => absolutePath(name),
  });
}

async function set(
  name: string,
  flags: ServiceFlags & { readonly fromFile?: string },
  command: Command,
): Promise<void> {
  if (command.args.length > 1 || name.includes("="))
    command.error(
      "error: other users can see arguments: type the value at the prompt, pipe it in, or use --from-file",
    );
  const client = await createServicesClient(flags);
  const value =
    flags.fromFile === undefined
      ? await readSecret(`Value of ${name}: `)
      : await readTextFile(flags.fromFile);
  const secret = await client.send<SecretView>("PUT", secretPath(name), { value });
  if (flags.json === true) printJson(secret);
  else print(`Secret ${secret.name} is set. Running tasks keep their value until they are restarted.`);
}

async function fetchSecrets(flags: ServiceFlags): Promise<readonly SecretView[]> {
  const client = await createServicesClient(flags);
  return (await client.get<{ readonly secrets: readonly SecretView[] }>(PATH)).secrets;
}

async function list(flags: ServiceFlags): Promise<void> {
  const secrets = (await fetchSecrets(flags)).filter(({ name }) => isInScope(name, flags));
  if (flags.json === true) printJson(secrets);
  else if (secrets.length === 0) print(await describeEmptyList(flags));
  else
    print(
      table(
        ["NAME", "VERSION"],
        secrets.map(({ name, version }) => [name, `${version}`]),
      ),
    );
}

/** The API omits the secrets of a viewer's namespace. */
async function describeEmptyList(flags: ServiceFlags): Promise<string> {
  const viewed = (await fetchNamespaces(flags.master))?.find(
    ({ name, yourRole }) => yourRole === "viewer" && isInScope(name, flags),
  );
  return viewed === undefined
    ? "No secrets. Create one with: tepui secret set NAME"
    : `You are a viewer of namespace ${viewed.name}. Listing its secrets requires the role developer.`;
}

async function remove(name: string, flags: ServiceFlags): Promise<void> {
  const client = await createServicesClient(flags);
  const secret = await client.send<SecretView>("DELETE", secretPath(name));
  if (flags.json === true) printJson(secret);
  else print(`Secret ${secret.name} is removed. New tasks that use it will fail.`);
}

async function readTextFile(path: string): Promise<string> {
  const bytes = await readFile(path);
  if (bytes.length === 0) throw new Error(`${path} is empty`);
  if (!isUtf8(bytes))
    throw new Error(`${path} is not UTF-8 text: encode a binary secret first, for example with base64`);
  return bytes.toString("utf8");
}

/** Encodes the name as one path segment, so that URL parsers do not resolve `..` in it. */
function secretPath(name: string): string {
  return `${PATH}/${encodeURIComponent(`/${name.trim()}`)}`;
}
