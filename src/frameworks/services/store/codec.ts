// Encodes the core's entries as store values, and decodes them again.

import { deflateRawSync, inflateRawSync } from "node:zlib";
import { hidePasswordsInJson } from "../../../kernel/volumes/passwords.ts";
import { hasConfigs } from "../../runtime/config-store.ts";
import type { StoreWrite } from "../../runtime/store-writer.ts";
import type { StoreEntry } from "../../sdk/index.ts";
import type { PathId } from "../../shared/definitions/types.ts";
import type { StateEntry } from "../core/state/entries.ts";
import { keyOf } from "../core/state/entries.ts";
import type { Deployment, RunSpec } from "../model.ts";
import { declarationOf } from "./declarations.ts";
import { UNCOMPRESSED_CHARACTERS_MAX } from "./limits.ts";

/** The version of each app or pod, or null if it does not exist. The definitions are stored under their own keys. */
type Versions = Readonly<Record<PathId, string | null>>;

type StoredDeployment = Omit<Deployment, "before" | "after"> & {
  readonly before: Versions;
  readonly after: Versions;
};

/** Kinds whose key is `<kind>/<id>` and whose value needs no conversion. */
const PLAIN_KINDS: ReadonlySet<string> = new Set([
  "group",
  "wanted",
  "instance",
  "expunged",
  "delay",
  "failure",
  "autoscaler",
]);

export function encodeEntry(entry: StateEntry): StoreWrite {
  const value = encodeValue(entry);
  return [keyOf(entry), value === undefined ? undefined : { value, declares: declarationOf(entry) }];
}

/** Returns undefined if the key is to be deleted. */
export function encodeValue(entry: StateEntry): string | undefined {
  if (entry.value === undefined) return undefined;
  const text = JSON.stringify(entry.kind === "deployment" ? withVersions(entry.value) : entry.value);
  // The runtime moves config files to keys of their own and hides passwords, and must be able to find them.
  if (text.length <= UNCOMPRESSED_CHARACTERS_MAX || hasConfigs(text) || hidePasswordsInJson(text) !== text)
    return text;
  // Before log format 11, masters of an earlier release search the value for the digests of pinned images.
  if (entry.kind === "spec" && entry.value.imagePolicy?.digests !== undefined) return text;
  const compressed: CompressedValue = { deflated: deflateRawSync(text).toString("base64") };
  const compressedText = JSON.stringify(compressed);
  return compressedText.length < text.length ? compressedText : text;
}

/** A compressed value. A deployment of ten thousand apps exceeds the store's value limit, but compresses well. */
interface CompressedValue {
  readonly deflated: string;
}

function withVersions(deployment: Deployment): StoredDeployment {
  return { ...deployment, before: toVersions(deployment.before), after: toVersions(deployment.after) };
}

function toVersions(specs: Deployment["before"]): Versions {
  return Object.fromEntries([...specs].map(([id, spec]) => [id, spec?.definition.version ?? null]));
}

/**
 * @param entries the whole store; keys that are not the core's are skipped
 * @throws Error that names the key of an invalid value
 */
export function decodeEntries(entries: readonly StoreEntry[]): readonly StateEntry[] {
  const specs = new Map<string, RunSpec>();
  for (const { key, value } of entries) if (key.startsWith("spec/")) specs.set(key, decodeValue(key, value));
  return entries.flatMap(({ key, value }) => {
    const [kind = ""] = key.split("/", 1);
    const id = key.slice(kind.length + 1);
    if (kind === "framework") return { kind, value: decodeValue<string>(key, value) };
    if (kind === "spec") return specEntry(id, specs.get(key));
    if (kind === "deployment") return { kind, id, value: withSpecs(decodeValue(key, value), specs) };
    // The cast is safe because this module wrote the value under this kind of key.
    return PLAIN_KINDS.has(kind) ? ({ kind, id, value: decodeValue(key, value) } as StateEntry) : [];
  });
}

function specEntry(idAndVersion: string, value: RunSpec | undefined): StateEntry {
  const at = idAndVersion.lastIndexOf("@");
  return { kind: "spec", id: idAndVersion.slice(0, at), version: idAndVersion.slice(at + 1), value };
}

function withSpecs(deployment: StoredDeployment, specs: ReadonlyMap<string, RunSpec>): Deployment {
  const { before, after } = deployment;
  return { ...deployment, before: resolveSpecs(before, specs), after: resolveSpecs(after, specs) };
}

/** Omits versions whose definition has been deleted. Mapping them to undefined would make a rollback delete the app. */
function resolveSpecs(versions: Versions, specs: ReadonlyMap<string, RunSpec>): Deployment["before"] {
  const found = new Map<PathId, RunSpec | undefined>();
  for (const [id, version] of Object.entries(versions)) {
    const spec = version === null ? undefined : specs.get(`spec/${id}@${version}`);
    if (version === null || spec !== undefined) found.set(id, spec);
  }
  return found;
}

function decodeValue<Value>(key: string, text: string): Value {
  try {
    const value = JSON.parse(text) as Value | CompressedValue;
    if (typeof value !== "object" || value === null || !("deflated" in value)) return value as Value;
    return JSON.parse(inflateRawSync(Buffer.from(value.deflated, "base64")).toString("utf8")) as Value;
  } catch {
    throw new Error(`the value of store key "${key}" is not valid JSON`);
  }
}
