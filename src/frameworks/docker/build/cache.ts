// Remembers which image a build's inputs produced, so that an unchanged build returns the same image. The entries are
// in the store and the images in the cluster's catalog, so no build depends on a particular agent.
import { createHash } from "node:crypto";
import type { ImageInfo } from "../../../contract/images/api.ts";
import type { Call } from "../http/route.ts";
import { scopeOf } from "../images/catalog.ts";
import type { Dockerfile, Instruction } from "./dockerfile.ts";
import type { BuildOptions } from "./options.ts";

export interface CachedBuild {
  readonly key: string;
  readonly imageId: string;
  readonly builtAt: number;
}

function tableOf({ engine }: Call) {
  return engine.table<CachedBuild>("builds");
}

/**
 * @param dockerfile with the ids of its base images
 * @returns undefined if the build downloads a file with ADD, since Docker would check whether it has changed
 */
export function cacheKeyOf(
  dockerfile: Dockerfile,
  contextDigest: string,
  options: BuildOptions,
): string | undefined {
  const { instructions } = dockerfile;
  if (instructions.some(mayDownload)) return undefined;
  const steps = instructions.map(({ name, args, body }) => [name, args, body]);
  const inputs = [
    dockerfile.escape,
    steps,
    contextDigest,
    [...options.buildArgs],
    [...options.labels],
    options.platform,
  ];
  return createHash("sha256").update(JSON.stringify(inputs)).digest("hex");
}

/** A variable in a source can hold a URL. */
function mayDownload({ name, args }: Instruction): boolean {
  const sources = args.split(/\s+/).slice(0, -1);
  return name === "ADD" && sources.some((word) => !word.startsWith("--") && /:\/\/|git@|\$/.test(word));
}

/** Returns the image unless it was removed, or no connected agent holds it. */
export async function findCachedImage(call: Call, key: string): Promise<ImageInfo | undefined> {
  const entry = tableOf(call).get(call.caller.namespace, key);
  if (entry === undefined) return undefined;
  const images = await call.engine.images.client.list(scopeOf(call));
  return images.find(({ id, agents }) => id === entry.imageId && agents.length > 0);
}

/** Also deletes the entries of removed images, so the catalog's size bounds the cache. */
export async function rememberImage(call: Call, key: string, imageId: string): Promise<void> {
  const { engine, caller } = call;
  const table = tableOf(call);
  const entries = table.list(caller.namespace);
  const ids = new Set((await engine.images.client.list(scopeOf(call))).map(({ id }) => id));
  const stale = entries.filter((entry) => !ids.has(entry.imageId));
  await Promise.all([
    ...stale.map((entry) => table.delete(caller.namespace, entry.key)),
    table.put(caller.namespace, key, { key, imageId, builtAt: engine.clock.wallMs() }),
  ]);
}

/** @returns the keys of the deleted entries */
export async function forgetBuilds(call: Call, until: number): Promise<readonly string[]> {
  const { namespace } = call.caller;
  const table = tableOf(call);
  const keys = table.list(namespace).flatMap(({ key, builtAt }) => (builtAt < until ? key : []));
  await Promise.all(keys.map((key) => table.delete(namespace, key)));
  return keys;
}
