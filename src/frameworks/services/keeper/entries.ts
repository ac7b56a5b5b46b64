// Encodes the core's entries as store values, and decodes them again.
import { deflateRawSync, inflateRawSync } from "node:zlib";
import type { StoreEntry } from "../../sdk/index.ts";
import type { Kept } from "../core/kept.ts";
import type { PathId } from "../definitions/types.ts";
import type { Deployment, RunSpec } from "../model.ts";
import { PLAIN_CHARACTERS_MAX } from "./limits.ts";

/** The version of each app or pod, or null if it does not exist. The definitions are stored under their own keys. */
type Versions = Readonly<Record<PathId, string | null>>;

type KeptDeployment = Omit<Deployment, "before" | "after"> & {
  readonly before: Versions;
  readonly after: Versions;
};

/** Kinds whose key is `<kind>/<id>` and whose value needs no conversion. */
const PLAIN: ReadonlySet<string> = new Set(["group", "wanted", "instance", "delay", "failure"]);

/** Returns undefined if the key is to be deleted. */
export function textOf(entry: Kept): string | undefined {
  if (entry.value === undefined) return undefined;
  const text = JSON.stringify(entry.kind === "deployment" ? withVersions(entry.value) : entry.value);
  if (text.length <= PLAIN_CHARACTERS_MAX) return text;
  const packed: Packed = { deflated: deflateRawSync(text).toString("base64") };
  const shorter = JSON.stringify(packed);
  return shorter.length < text.length ? shorter : text;
}

/** A compressed value. A deployment of ten thousand apps exceeds the store's value limit, but compresses well. */
interface Packed {
  readonly deflated: string;
}

function withVersions(deployment: Deployment): KeptDeployment {
  return { ...deployment, before: versionsOf(deployment.before), after: versionsOf(deployment.after) };
}

function versionsOf(specs: Deployment["before"]): Versions {
  return Object.fromEntries([...specs].map(([id, spec]) => [id, spec?.definition.version ?? null]));
}

/**
 * @param entries the whole store; keys that are not the core's are skipped
 * @throws Error that names the key of an invalid value
 */
export function readEntries(entries: readonly StoreEntry[]): readonly Kept[] {
  const specs = new Map<string, RunSpec>();
  for (const { key, value } of entries) if (key.startsWith("spec/")) specs.set(key, read(key, value));
  return entries.flatMap(({ key, value }) => {
    const [kind = ""] = key.split("/", 1);
    const id = key.slice(kind.length + 1);
    if (kind === "framework") return { kind, value: read<string>(key, value) };
    if (kind === "spec") return specEntry(id, specs.get(key));
    if (kind === "deployment") return { kind, id, value: withSpecs(read(key, value), specs) };
    // The cast is safe because this module wrote the value under this kind of key.
    return PLAIN.has(kind) ? ({ kind, id, value: read(key, value) } as Kept) : [];
  });
}

function specEntry(place: string, value: RunSpec | undefined): Kept {
  const at = place.lastIndexOf("@");
  return { kind: "spec", id: place.slice(0, at), version: place.slice(at + 1), value };
}

function withSpecs(deployment: KeptDeployment, specs: ReadonlyMap<string, RunSpec>): Deployment {
  const { before, after } = deployment;
  return { ...deployment, before: specsOf(before, specs), after: specsOf(after, specs) };
}

/** Omits versions whose definition has been deleted. Mapping them to undefined would make a rollback delete the app. */
function specsOf(versions: Versions, specs: ReadonlyMap<string, RunSpec>): Deployment["before"] {
  const found = new Map<PathId, RunSpec | undefined>();
  for (const [id, version] of Object.entries(versions)) {
    const spec = version === null ? undefined : specs.get(`spec/${id}@${version}`);
    if (version === null || spec !== undefined) found.set(id, spec);
  }
  return found;
}

function read<Value>(key: string, text: string): Value {
  try {
    const value = JSON.parse(text) as Value | Packed;
    if (typeof value !== "object" || value === null || !("deflated" in value)) return value as Value;
    return JSON.parse(inflateRawSync(Buffer.from(value.deflated, "base64")).toString("utf8")) as Value;
  } catch {
    throw new Error(`the value of store key "${key}" is not valid JSON`);
  }
}
