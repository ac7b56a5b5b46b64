// The context that a command means.
import { InvalidArgumentError } from "commander";
import type { Setting } from "../../flags/settings.ts";
import { dockerConfigDirectory, isProxied, selectedContext } from "./context-files.ts";

export const CONTEXT_NAME: Setting = {
  flags: "--name <name>",
  description: "name of the context",
  variable: "TEPUI_DOCKER_CONTEXT",
  defaultText: "the selected context",
  parse: parseName,
};

function parseName(text: string): string {
  const name = text.trim();
  if (/^[a-z\d][\w.+-]+$/i.test(name) && name !== "default") return name;
  throw new InvalidArgumentError('It must be letters, digits and "_.+-", and not "default".');
}

export async function proxiedContext(given: string | undefined) {
  const config = dockerConfigDirectory();
  const name = given ?? (process.env.DOCKER_CONTEXT || (await selectedContext(config)) || "default");
  if ((await isProxied(config, name)) === true) return { config, name };
  throw new Error(`docker context ${name} has no proxy of Tepui: run tepui docker context --proxy`);
}
