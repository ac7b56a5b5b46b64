// `tepui secret`: manages the secrets of services and jobs. Values are write-only.

import { isUtf8 } from "node:buffer";
import { readFile } from "node:fs/promises";
import { Command } from "commander";
import { destroyedText, namesOf, setText, usersText } from "../../../contract/calls/secret-texts.ts";
import type { SecretView } from "../../../contract/calls/secrets.ts";
import { absolutePath } from "../../../frameworks/shared/definitions/paths.ts";
import { qualifyPath } from "../../../host/definitions/namespace-scope.ts";
import { createServicesClient } from "../../client/services.ts";
import { jsonSetting, type ServiceFlags, serviceSettings } from "../../flags/client-settings.ts";
import { fetchNamespaces, isInScope, withNamespace } from "../../flags/namespace-scope.ts";
import { withSettings } from "../../flags/settings.ts";
import { table } from "../../output/table.ts";
import { print, printJson, printNotice, printResult } from "../../output/terminal.ts";
import { type FollowFlags, followSettings } from "../service/follow-deployment.ts";
import { addShow } from "../show.ts";
import { readSecret } from "./secret-input.ts";
import { rollOut, secretPath } from "./secret-rollout.ts";

const settings = [...serviceSettings, jsonSetting];

type SetFlags = FollowFlags & { readonly fromFile?: string; readonly restart?: boolean };

export function secretCommand(): Command {
  const command = new Command("secret").description("set, list and remove the secrets of services and jobs");
  withSettings(command.command("set"), [
    { flags: "--from-file <path>", description: "read the value from this text file, unchanged" },
    {
      flags: "--restart",
      description: "give the value to the services and jobs that use the secret, and wait for the outcome",
    },
    ...followSettings,
    ...settings,
  ])
    .description("set a secret from a prompt, standard input or a file")
    .argument("<name>", "a path such as shop/db-password")
    .allowExcessArguments()
    .action(set);
  withSettings(command.command("rollout"), [...followSettings, ...settings])
    .description("give a secret's current value to the services and jobs that have an older one")
    .argument("<name>", "name of the secret")
    .action(rollOut);
  withSettings(command.command("ls").description("list the names of secrets").action(list), settings);
  addShow(command, settings, {
    noun: "secret",
    description: "show a secret's versions and what uses them, but no value",
    argument: ["<name>", "name of the secret"],
    fetch: fetchSecrets,
    namesOf: ({ name }) => [absolutePath(name)],
    resolve: (name) => absolutePath(name),
    fieldsOf: ({ name, version, oldVersions = [], usedBy }) => ({
      name,
      version,
      ...(oldVersions.length > 0 && { oldVersions: oldVersions.join(", ") }),
      ...(usedBy?.length && { usedBy: usersText(usedBy) }),
    }),
  });
  withSettings(command.command("destroy"), settings)
    .description("destroy the older values of a secret, such as a leaked one")
    .argument("<name>", "name of the secret")
    .argument("[version]", "only this version")
    .action(destroy);
  withSettings(command.command("rm"), settings)
    .description("remove a secret with all its values")
    .argument("<name>", "name of the secret")
    .action(remove);
  for (const subcommand of command.commands) withNamespace(subcommand, qualifyPath);
  return command;
}

async function set(name: string, flags: SetFlags, command: Command): Promise<void> {
  if (command.args.length > 1 || name.includes("="))
    command.error(
      "error: other users can see arguments: type the value at the prompt, pipe it in, or use --from-file",
    );
  if (flags.restart !== true && (flags.detach ?? flags.rollbackAfter ?? flags.force) !== undefined)
    command.error("error: --detach, --rollback-after and --force require --restart");
  const client = await createServicesClient(flags);
  const value =
    flags.fromFile === undefined
      ? await readSecret(`Value of ${name}: `)
      : await readTextFile(flags.fromFile);
  const secret = await client.send("PUT", secretPath("secrets", name), { value });
  if (flags.restart === true) {
    if (flags.json !== true) printNotice(setText({ ...secret, usedBy: [] }));
    await rollOut(name, flags);
  } else if (flags.json === true) printJson(secret);
  else print([setText(secret), ...rolloutHint(secret)]);
}

function rolloutHint({ name, usedBy = [] }: SecretView): readonly string[] {
  return usedBy.some(({ isOutdated }) => isOutdated)
    ? [`To give them the current value, run: tepui secret rollout ${name}`]
    : [];
}

async function destroy(name: string, version: string | undefined, flags: ServiceFlags): Promise<void> {
  const client = await createServicesClient(flags);
  const query = version === undefined ? "" : `?${new URLSearchParams({ version: version.trim() })}`;
  const result = await client.send("DELETE", `${secretPath("secret-versions", name)}${query}`);
  printResult(flags, result, [...destroyedText(result), ...rolloutHint(result)]);
}

async function fetchSecrets(flags: ServiceFlags): Promise<readonly SecretView[]> {
  const client = await createServicesClient(flags);
  return (await client.get("/v2/secrets")).secrets;
}

async function list(flags: ServiceFlags): Promise<void> {
  const secrets = (await fetchSecrets(flags)).filter(({ name }) => isInScope(name, flags));
  if (secrets.length === 0 && flags.json !== true) return print(await describeEmptyList(flags));
  const rows = secrets.map(({ name, version, usedBy = [] }) => [name, `${version}`, usersText(usedBy)]);
  printResult(flags, secrets, table(["NAME", "VERSION", "USED BY"], rows));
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
  const secret = await client.send("DELETE", secretPath("secrets", name));
  const users = secret.usedBy?.length ? `of ${namesOf(secret.usedBy)}` : "that use it";
  printResult(flags, secret, `Secret ${secret.name} is removed. New tasks ${users} will fail.`);
}

async function readTextFile(path: string): Promise<string> {
  const bytes = await readFile(path);
  if (bytes.length === 0) throw new Error(`${path} is empty`);
  if (!isUtf8(bytes))
    throw new Error(`${path} is not UTF-8 text: encode a binary secret first, for example with base64`);
  return bytes.toString("utf8");
}
