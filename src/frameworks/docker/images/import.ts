// Makes an image of one layer from a client's archive (docker import) or from a container's files (docker commit).
import type { Readable } from "node:stream";
import type { ImageInfo } from "../../../contract/images/api.ts";
import { exportFiles } from "../../sdk/agent/index.ts";
import { containerEvent } from "../core/events.ts";
import { EngineError, invalid } from "../http/errors.ts";
import { booleanParam, textParam } from "../http/query.ts";
import type { Call, Reply } from "../http/route.ts";
import { emitImageEvent, scopeOf } from "./catalog.ts";
import { applyChanges, overrideConfig, type RunConfig } from "./changes.ts";
import { familiarName, joinName, qualifiedTag } from "./names.ts";
import { streamProgress } from "./progress.ts";

interface NewImage {
  readonly tags: readonly string[];
  readonly config: RunConfig;
  readonly comment: string | undefined;
  readonly author?: string | undefined;
  readonly createdBy?: string | undefined;
  readonly platform?: { readonly os: unknown; readonly architecture: unknown };
}

export function importImage(call: Call): Promise<undefined> {
  const { query } = call;
  if (query.get("fromSrc") !== "-")
    throw invalid(
      "importing from a URL (fromSrc) is not supported: download the archive and import the file",
    );
  const [os, architecture] = textParam(query, "platform")?.split("/") ?? [];
  if (os !== undefined && os !== "linux")
    throw invalid(`the platform ${query.get("platform")} is not supported`);
  const image = {
    tags: tagsOf(query),
    config: applyChanges({}, query.getAll("changes")),
    comment: textParam(query, "message") ?? "Imported from -",
    ...(architecture === undefined ? {} : { platform: { os, architecture } }),
  };
  return streamProgress(call.response, async (report) => {
    const added = await addImage(call, call.request, image);
    emitImageEvent(call, "import", added);
    report({ status: added.id });
  });
}

export async function commitContainer(call: Call): Promise<Reply> {
  const { engine, caller, query, signal } = call;
  const container = engine.containers.find(caller.namespace, query.get("container") ?? "");
  const { id, definition, status } = container;
  const image = {
    tags: tagsOf(query),
    config: applyChanges(overrideConfig(definition.config, await call.json()), query.getAll("changes")),
    comment: textParam(query, "comment"),
    author: textParam(query, "author"),
    createdBy: definition.config.Cmd?.join(" "),
  };
  const agent = await engine.containers.ensureLayer(caller, id);
  const pauses =
    status === "running" && booleanParam(query, "pause", true) && (await setPaused(call, id, true));
  try {
    const added = await addImage(
      call,
      await exportFiles(engine.agentClient, agent, { layer: id }, signal),
      image,
    );
    const attributes = {
      comment: image.comment ?? "",
      imageID: added.id,
      imageRef: familiarName(image.tags[0] ?? ""),
    };
    engine.events.emit(containerEvent(container, "commit", attributes));
    return { status: 201, body: { Id: added.id } };
  } finally {
    if (pauses && engine.containers.get(id)?.status === "paused") await setPaused(call, id, false);
  }
}

/** @returns false if the container has exited, or another request has paused it */
async function setPaused({ engine, caller }: Call, id: string, isPaused: boolean): Promise<boolean> {
  try {
    await engine.containers.setPaused(caller, id, isPaused);
    return true;
  } catch (error) {
    if (error instanceof EngineError && error.status === 409) return false;
    throw error;
  }
}

function tagsOf(query: URLSearchParams): readonly string[] {
  const repository = textParam(query, "repo");
  return repository === undefined ? [] : [qualifiedTag(joinName(repository, textParam(query, "tag")))];
}

async function addImage(call: Call, files: Readable, details: NewImage): Promise<ImageInfo> {
  const { tags, config, comment, author, createdBy, platform } = details;
  const created = new Date(call.engine.clock.wallMs()).toISOString();
  const history = [{ created, created_by: createdBy, author, comment }];
  const document = { ...platform, created, author, comment, config, history };
  const { image } = await call.engine.images.client.import(files, document, { ...scopeOf(call), tags });
  for (const name of tags) emitImageEvent(call, "tag", image, familiarName(name));
  return image;
}
