// Pulls an image into the namespace's catalog, with Docker's progress messages.

import type { ImageDetails, ImageProgress } from "../../../contract/images/api.ts";
import { ociArchitecture } from "../../../kernel/agents/architecture.ts";
import { invalid } from "../http/errors.ts";
import type { Call } from "../http/route.ts";
import { ARCHITECTURE } from "../system/architecture.ts";
import { scopeOf } from "./catalog.ts";
import { familiarName, repositoryOf, shortId } from "./names.ts";
import type { Report } from "./progress.ts";

const STATUSES = { exists: "Already exists", downloading: "Downloading", complete: "Pull complete" };

/**
 * Reports nothing until the registry has the image, so that a missing one is an HTTP error.
 * @param name fully qualified
 * @returns the image's id
 */
export async function pullImage(
  call: Pick<Call, "engine" | "caller" | "signal">,
  name: string,
  credentials: { readonly dockerConfig?: string },
  report: Report,
  platform = "",
): Promise<string> {
  const { engine, caller } = call;
  const repository = repositoryOf(name);
  const status = `Pulling from ${repository.slice(repository.indexOf("/") + 1)}`;
  const pending: object[] = [{ status, id: name.slice(repository.length + 1) }];
  function onProgress({ status, layer = "", current, total }: ImageProgress): void {
    if (status === "message" || status === "uploading") return;
    const progressDetail = status === "downloading" ? { current, total } : {};
    pending.push({ status: STATUSES[status], progressDetail, id: shortId(layer) });
    if (status !== "exists") for (const message of pending.splice(0)) report(message);
  }
  const architecture = partsOf(platform).find((part) => part !== "linux") || ARCHITECTURE;
  const options = { ...scopeOf(call), ...credentials, architecture, onProgress };
  const { image, digest, isNew } = await engine.images.client.pull(name, options);
  const id = familiarName(name);
  // Docker lists no layers for an image that is up to date.
  for (const message of isNew ? pending : pending.filter((each) => !("progressDetail" in each)))
    report(message);
  report({ status: `Digest: ${digest}` });
  report({ status: `Status: ${isNew ? "Downloaded newer image" : "Image is up to date"} for ${id}` });
  const attributes = { ...image.labels, name: familiarName(repository) };
  engine.events.emit({ namespace: caller.namespace, type: "image", action: "pull", id, attributes });
  return image.id;
}

/** Agents pull only for their own platform. @param requested `OS[/ARCHITECTURE[/VARIANT]]`, or an architecture */
export function requirePlatform({ config }: ImageDetails, requested: string): void {
  if (partsOf(requested).every((part) => part === config.os || part === config.architecture)) return;
  const own = `${config.os}/${config.architecture}`;
  throw invalid(`the platform ${requested} is not supported: the agents use the image for ${own}`);
}

function partsOf(platform: string): readonly string[] {
  return platform.trim().toLowerCase().split("/").slice(0, 2).map(ociArchitecture);
}
