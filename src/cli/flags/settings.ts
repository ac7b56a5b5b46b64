// Command settings. In order of precedence, a value comes from a flag, a TEPUI_… environment variable, the settings
// file or the default. Each setting is declared once, and `--help` is generated from the declaration.
import { type Command, Option } from "commander";
import { errorMessage } from "../../kernel/errors.ts";
import { resolveFileValue } from "./file-values.ts";
import { parseBoolean, type Setting, SettingOption, toNegatedOption, toOption } from "./setting-values.ts";
import { readSettingsFile } from "./settings-file.ts";

export type { FlagsOf } from "./flags-of.ts";
export { positiveNumber, repeatable, type Setting, validated, wholeNumber } from "./setting-values.ts";

/**
 * Adds the settings and `--config`, and a hook that reads the environment and files before the command runs.
 * @param fileOnly the settings of another command whose file this one reads
 */
export function withSettings(
  command: Command,
  settings: readonly Setting[],
  fileOnly: readonly Setting[] = [],
): Command {
  for (const setting of settings) {
    command.addOption(toOption(setting));
    const negated = toNegatedOption(setting);
    if (negated !== undefined) command.addOption(negated);
  }
  command.addOption(
    new Option(
      "--config <file>",
      "JSON settings file keyed by long flag names, comments allowed; flags and environment variables take precedence",
    ).env("TEPUI_CONFIG"),
  );
  command.hook("preAction", async (_, action) => {
    readBooleanVariables(action, settings);
    await readValuesInFiles(action, settings);
    // The other command's values may name files relative to its own working directory.
    await applySettingsFile(action, [
      ...settings,
      ...laterSettings(action, settings),
      ...fileOnly.map(asText),
    ]);
    await applySavedLogin(action, settings);
    removeHttpsSchemes(action, settings);
  });
  return command;
}

/** The settings that were added after `withSettings`, such as `--namespace`. */
function laterSettings({ options }: Command, settings: readonly Setting[]): readonly Setting[] {
  return options.flatMap((option) =>
    option instanceof SettingOption && !settings.includes(option.setting) ? option.setting : [],
  );
}

function asText({ flags, description }: Setting): Setting {
  return { flags, description, isJson: true, joiner: "," };
}

/** Commander turns a boolean flag on if its variable is set at all, so the variable's value is parsed here. */
function readBooleanVariables(command: Command, settings: readonly Setting[]): void {
  for (const option of settings.map(toOption)) {
    const name = option.attributeName();
    if (!option.isBoolean() || command.getOptionValueSource(name) !== "env") continue;
    const text = process.env[option.envVar ?? ""] ?? "";
    try {
      command.setOptionValueWithSource(name, parseBoolean(text), "env");
    } catch (error) {
      command.error(`error: ${option.envVar} "${text}": ${errorMessage(error)}`);
    }
  }
}

async function readValuesInFiles(command: Command, settings: readonly Setting[]): Promise<void> {
  for (const setting of settings.filter(({ file }) => file !== undefined)) {
    const name = toOption(setting).attributeName();
    const source = command.getOptionValueSource(name);
    if (source === undefined || source === "default") continue;
    const value = await resolveFileValue(setting, command.getOptionValue(name)).catch((error: unknown) =>
      command.error(`error: option '${setting.flags}': ${errorMessage(error)}`),
    );
    command.setOptionValueWithSource(name, value, source);
  }
}

async function applySettingsFile(command: Command, settings: readonly Setting[]): Promise<void> {
  const file: unknown = command.getOptionValue("config");
  if (typeof file !== "string") return;
  const values = await readSettingsFile(file.trim(), settings).catch((error: unknown) =>
    command.error(`error: ${errorMessage(error)}`),
  );
  for (const [name, value] of values) {
    const source = command.getOptionValueSource(name);
    if (source === undefined || source === "default") command.setOptionValueWithSource(name, value, "config");
  }
}

async function applySavedLogin(command: Command, settings: readonly Setting[]): Promise<void> {
  const masters = settings.find(({ isTargetCluster }) => isTargetCluster === true);
  if (masters === undefined) return;
  const { useLogin } = await import("../client/saved-logins.ts");
  const addresses = command.getOptionValue(toOption(masters).attributeName()) as readonly string[];
  await useLogin(addresses.map(withoutHttps));
}

/** The CA decides whether a client uses TLS. Without one, a request to an https:// address would be clear text. */
function removeHttpsSchemes(command: Command, settings: readonly Setting[]): void {
  for (const setting of settings.filter(({ allowsHttps }) => allowsHttps)) {
    const name = toOption(setting).attributeName();
    const addresses: readonly string[] = command.getOptionValue(name) ?? [];
    const secure = addresses.find((address) => address !== withoutHttps(address));
    if (secure === undefined) continue;
    if (!process.env.TEPUI_CA?.trim())
      command.error(`error: ${secure} needs the cluster's CA certificate: set TEPUI_CA to its file`);
    command.setOptionValueWithSource(name, addresses.map(withoutHttps), command.getOptionValueSource(name));
  }
}

export function withoutHttps(address: string): string {
  return address.replace(/^\s*https:\/\//i, "");
}
