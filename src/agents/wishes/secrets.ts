// Secrets of a task, by value. The master has resolved its references; any that remain, such as in an operator's call, are refused.
import type { CommandInfo, Image, Secret } from "../../contract/types.ts";

/** @returns the value, or what cannot be done */
export function secretBytes(secret: Secret | undefined): Buffer | string {
  const data = secret?.value?.data;
  if (data !== undefined) return Buffer.from(data);
  return secret?.reference === undefined
    ? "a secret without value"
    : `the secret "${secret.reference.name}" without its value`;
}

/**
 * The logins of a Docker configuration that comes with an image, as text of one; undefined for none. Of what else may
 * stand there, such as programs to ask, nothing is a task's to say.
 */
export function loginsOf(image: Image | undefined, faults: string[]): string | undefined {
  const config = image?.docker?.config;
  if (config === undefined) return undefined;
  const bytes = secretBytes(config);
  const document = typeof bytes === "string" ? bytes : parsed(bytes.toString());
  if (typeof document !== "string") return JSON.stringify({ auths: document.auths ?? document });
  faults.push(`${document} (the Docker configuration of the image ${image?.docker?.name})`);
  return undefined;
}

/** What is wrong is not quoted: it may be a password. */
function parsed(text: string): { readonly auths?: unknown } | string {
  try {
    const document: unknown = JSON.parse(text);
    return typeof document === "object" && document !== null ? document : "a secret that is no JSON object";
  } catch {
    return "a secret that is no JSON";
  }
}

/** The command's variables, those of secrets too; and what cannot be done. */
export function variablesOf(command: CommandInfo): {
  readonly variables: Record<string, string>;
  readonly faults: readonly string[];
} {
  const variables: Record<string, string> = {};
  const faults: string[] = [];
  for (const { name, value = "", type, secret } of command.environment?.variables ?? []) {
    const data = type === "SECRET" ? secretBytes(secret) : value;
    if (type === "SECRET" && typeof data === "string") faults.push(`${data} (environment variable ${name})`);
    else variables[name] = data.toString();
  }
  return { variables, faults };
}
