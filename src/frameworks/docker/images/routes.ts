// The Engine API's routes for images.
import { pipeline } from "node:stream/promises";
import { invalid } from "../http/errors.ts";
import { textParam } from "../http/query.ts";
import type { Call, Reply, Route } from "../http/route.ts";
import { emitImageEvent, engineErrorOf, scopeOf } from "./catalog.ts";
import { commitContainer, importImage } from "./import.ts";
import { listImages } from "./list.ts";
import { familiarName, joinName, qualifiedName, qualifiedTag, repositoryOf } from "./names.ts";
import { streamProgress } from "./progress.ts";
import { pullImage, requirePlatform } from "./pull.ts";
import { pushImages } from "./push.ts";
import { pullCredentials } from "./registry-auth.ts";
import { pruneImages, removeImage } from "./remove.ts";
import { imageHistory, imageInspection } from "./views.ts";

const routes: readonly Route[] = [
  { method: "GET", path: "/images/json", access: "view", handle: listImages },
  { method: "POST", path: "/images/create", access: "change", handle: create },
  { method: "POST", path: "/images/load", access: "change", handle: load },
  { method: "GET", path: "/images/get", access: "change", handle: save },
  { method: "POST", path: "/images/prune", access: "change", handle: pruneImages },
  { method: "GET", path: "/images/search", access: "view", handle: refuseSearch },
  { method: "GET", path: "/images/:name+/json", access: "view", handle: inspect },
  { method: "GET", path: "/images/:name+/history", access: "view", handle: history },
  { method: "GET", path: "/images/:name+/get", access: "change", handle: save },
  { method: "POST", path: "/images/:name+/tag", access: "change", handle: tag },
  { method: "POST", path: "/images/:name+/push", access: "change", handle: pushImages },
  { method: "POST", path: "/commit", access: "change", handle: commitContainer },
  { method: "DELETE", path: "/images/:name+", access: "change", handle: removeImage },
  { method: "GET", path: "/distribution/:name+/json", access: "change", handle: lookUp },
];

export const imageRoutes: readonly Route[] = routes.map(withImageErrors);

export function withImageErrors(route: Route): Route {
  return {
    ...route,
    async handle(call) {
      try {
        return await route.handle(call);
      } catch (error) {
        throw engineErrorOf(error);
      }
    },
  };
}

function refuseSearch(): never {
  throw invalid("image search is not supported by Tepui: use the registry's website");
}

function nameOf({ params }: Call): string {
  return params.name ?? "";
}

function imageOf(call: Call) {
  return call.engine.images.inspect(call.caller.namespace, nameOf(call));
}

async function inspect(call: Call): Promise<Reply> {
  return { status: 200, body: imageInspection(await imageOf(call), call.version, call.caller.isRedacted) };
}

async function history(call: Call): Promise<Reply> {
  return { status: 200, body: imageHistory(await imageOf(call), call.caller.isRedacted) };
}

function create(call: Call): Promise<undefined> {
  const { engine, caller, query, request, response } = call;
  const repository = textParam(query, "fromImage");
  if (repository === undefined && textParam(query, "fromSrc") !== undefined) return importImage(call);
  if (repository === undefined) throw invalid("fromImage or fromSrc is required");
  const given = joinName(repository, textParam(query, "tag"));
  const name = qualifiedName(given);
  if (repositoryOf(given) === given) throw invalid("pulling all tags is not supported: name a tag");
  const platform = textParam(query, "platform");
  return streamProgress(response, async (report) => {
    const id = await pullImage(call, name, pullCredentials(request, name), report, platform);
    if (platform !== undefined) requirePlatform(await engine.images.inspect(caller.namespace, id), platform);
  });
}

async function lookUp(call: Call): Promise<Reply> {
  const name = qualifiedName(nameOf(call));
  const options = { ...scopeOf(call), ...pullCredentials(call.request, name) };
  const { descriptor, platforms } = await call.engine.images.client.lookUp(name, options);
  return { status: 200, body: { Descriptor: descriptor, Platforms: platforms } };
}

async function tag(call: Call): Promise<Reply> {
  const name = qualifiedTag(joinName(call.query.get("repo") ?? "", textParam(call.query, "tag")));
  const image = await call.engine.images.client.tag((await imageOf(call)).id, name, scopeOf(call));
  emitImageEvent(call, "tag", image, familiarName(name));
  return { status: 201 };
}

function load(call: Call): Promise<undefined> {
  return streamProgress(call.response, async (report) => {
    for (const { image, tags } of await call.engine.images.client.load(call.request, scopeOf(call))) {
      for (const name of tags) report({ stream: `Loaded image: ${familiarName(name)}\n` });
      if (tags.length === 0) report({ stream: `Loaded image ID: ${image.id}\n` });
      emitImageEvent(call, "load", image);
    }
  });
}

/** A repository without a tag stands for all its tags. */
async function save(call: Call): Promise<undefined> {
  const { engine, caller, params, query, response } = call;
  const names = params.name === undefined ? query.getAll("names") : [params.name];
  if (names.length === 0) throw invalid("names is required");
  const tags = (await engine.images.client.list(scopeOf(call))).flatMap((image) => image.tags);
  const references = names.flatMap((name) => {
    const repository = repositoryOf(name) === name ? familiarName(name) : undefined;
    const all = tags.filter((each) => familiarName(repositoryOf(each)) === repository);
    return all.length > 0 ? all : name;
  });
  const images = await Promise.all(references.map((name) => engine.images.inspect(caller.namespace, name)));
  const archive = await engine.images.client.save(references, scopeOf(call));
  await pipeline(archive, response.writeHead(200, { "Content-Type": "application/x-tar" }));
  for (const image of images) emitImageEvent(call, "save", image);
}
