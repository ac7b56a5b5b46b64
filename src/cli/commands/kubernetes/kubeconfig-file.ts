// Adds a cluster's context to the user's kubeconfig, and removes it. Other entries stay as they are.

import { existsSync } from "node:fs";
import { readFile, rm } from "node:fs/promises";
import { homedir } from "node:os";
import { delimiter, join, resolve } from "node:path";
import { parse, stringify } from "yaml";
import { writePrivately } from "../../../files/replace.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import { isObject } from "../../../kernel/is-object.ts";

const LISTS = ["clusters", "users", "contexts"] as const;
/** The version that kubectl reads. */
const YAML = { version: "1.1" } as const;

export type Kubeconfig = {
  readonly [List in (typeof LISTS)[number]]?: readonly { readonly name: string }[] | null;
} & { readonly "current-context"?: string };

/** The name of the context, and of its cluster. Its users are `PRINCIPAL@NAME`. */
export function contextNameOf(cluster: string): string {
  return `tepui-${cluster}`;
}

/** Like kubectl, uses the first existing file of KUBECONFIG, or else its last. */
export function kubeconfigPath({ KUBECONFIG = "" }: NodeJS.ProcessEnv = process.env): string {
  const paths = KUBECONFIG.split(delimiter).filter((path) => path !== "");
  return paths.find((path) => existsSync(path)) ?? paths.at(-1) ?? join(homedir(), ".kube", "config");
}

/** The file of a context's forwarder. See forwarder.ts. */
export function forwarderPathOf(path: string, context: string): string {
  return resolve(`${path}.tepui`, `${context}.json`);
}

export function formatKubeconfig(config: Kubeconfig): string {
  return stringify(config, { ...YAML, lineWidth: 0 });
}

/** @throws Error */
export function parseKubeconfig(text: string): Kubeconfig {
  const config: unknown = parse(text, YAML) ?? {};
  if (isObject(config) && LISTS.every((list) => Array.isArray(config[list] ?? []))) return config;
  throw new Error("it is not a kubeconfig");
}

/** Replaces entries of the same names, and selects the new context. */
export async function mergeKubeconfig(path: string, added: Kubeconfig): Promise<void> {
  const existing = await read(path);
  const lists = LISTS.map((list) => {
    const entries = added[list] ?? [];
    const kept = (existing[list] ?? []).filter(({ name }) => entries.every((each) => each.name !== name));
    return [list, [...kept, ...entries]];
  });
  const current = { "current-context": added["current-context"] };
  await write(path, { ...added, ...existing, ...Object.fromEntries(lists), ...current });
}

/** Also stops the context's forwarder. @returns whether the file had the context */
export async function removeContext(path: string, name: string): Promise<boolean> {
  const existing = await read(path);
  await rm(forwarderPathOf(path, name), { force: true });
  if (existing.contexts?.some((context) => context.name === name) !== true) return false;
  const isKept = (entry: { readonly name: string }) => entry.name.split("@").at(-1) !== name;
  const lists = LISTS.map((list) => [list, (existing[list] ?? []).filter(isKept)]);
  const current = existing["current-context"] === name ? { "current-context": "" } : {};
  await write(path, { ...existing, ...Object.fromEntries(lists), ...current });
  return true;
}

async function read(path: string): Promise<Kubeconfig> {
  if (!existsSync(path)) return {};
  try {
    return parseKubeconfig(await readFile(path, "utf8"));
  } catch (error) {
    // The rest of a parser's message quotes the file, which holds keys.
    throw new Error(`cannot update ${path}: ${errorMessage(error).split("\n")[0]}`);
  }
}

function write(path: string, config: Kubeconfig): Promise<void> {
  return writePrivately(path, formatKubeconfig(config));
}
