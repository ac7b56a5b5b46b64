// Reads a task's secret values. The master resolves references; any that remain, as in an operator's call, are
// rejected.
import type { CommandInfo, Image, Secret } from "../types.ts";

/** @returns the value, or a description of the unsupported request */
export function secretBytes(secret: Secret | undefined): Buffer | string {
  const data = secret?.value?.data;
  if (data !== undefined) return Buffer.from(data);
  return secret?.reference === undefined
    ? "a secret without value"
    : `the secret "${secret.reference.name}" without its value`;
}

/**
 * Extracts the registry credentials from an image's Docker config, as JSON text; undefined if it has no config. Other
 * settings, such as credential helpers, are ignored because a task must not control them.
 */
export function registryCredentials(image: Image | undefined, unsupported: string[]): string | undefined {
  const config = image?.docker?.config;
  if (config === undefined) return undefined;
  const bytes = secretBytes(config);
  const document = typeof bytes === "string" ? bytes : parseConfig(bytes.toString());
  if (typeof document !== "string") return JSON.stringify({ auths: document.auths ?? document });
  unsupported.push(`${document} (the Docker configuration of the image ${image?.docker?.name})`);
  return undefined;
}

/** The error does not quote the text, which may contain a password. */
function parseConfig(text: string): { readonly auths?: unknown } | string {
  try {
    const document: unknown = JSON.parse(text);
    return typeof document === "object" && document !== null
      ? document
      : "a secret that is not a JSON object";
  } catch {
    return "a secret that is not valid JSON";
  }
}

/** Returns the command's environment variables, including secret ones, and the unsupported requests. */
export function commandEnvironment(command: CommandInfo): {
  readonly variables: Record<string, string>;
  readonly unsupported: readonly string[];
} {
  const variables: Record<string, string> = {};
  const unsupported: string[] = [];
  for (const { name, value = "", type, secret } of command.environment?.variables ?? []) {
    const data = type === "SECRET" ? secretBytes(secret) : value;
    if (type === "SECRET" && typeof data === "string")
      unsupported.push(`${data} (environment variable ${name})`);
    else variables[name] = data.toString();
  }
  return { variables, unsupported };
}
