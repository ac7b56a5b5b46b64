// The routes under /secrets and /configs, which differ only in their store.
import { isDeepStrictEqual } from "node:util";
import { EngineError, invalid } from "../http/errors.ts";
import { filtersParam, integerParam } from "../http/query.ts";
import type { Call, Reply, Route } from "../http/route.ts";
import { contentDigestOf, type FileStore, type StoredFile } from "./file-stores.ts";
import { checkVersion, findByReference, matchesPrefixes, swarmIdOf, timeOf } from "./find.ts";
import { FILE_SPEC } from "./spec/fields.ts";
import type { Labels } from "./spec/types.ts";

type CreateCall = Pick<Call, "engine" | "caller" | "json">;
type UpdateCall = CreateCall & Pick<Call, "params" | "query">;

export function fileRoutes(store: FileStore): readonly Route[] {
  const base = `/${store.kind}s`;
  const inspect = async (call: Call) => ({ status: 200, body: viewOf(call, await find(store, call)) });
  return [
    { method: "GET", path: base, access: "view", handle: (call) => list(store, call) },
    {
      method: "POST",
      path: `${base}/create`,
      access: "change",
      addsData: true,
      handle: (call) => createFile(store, call),
    },
    { method: "GET", path: `${base}/:id`, access: "view", handle: inspect },
    {
      method: "POST",
      path: `${base}/:id/update`,
      access: "change",
      addsData: true,
      handle: (call) => updateFile(store, call),
    },
    { method: "DELETE", path: `${base}/:id`, access: "change", handle: (call) => remove(store, call) },
  ];
}

async function find(store: FileStore, call: UpdateCall): Promise<StoredFile> {
  return findByReference(store.kind, await store.list(call), call.params.id ?? "");
}

function viewOf(
  { caller }: Call,
  { id, name, labels, index, createdAt, updatedAt, data }: StoredFile,
): object {
  return {
    ID: id,
    Version: { Index: index },
    CreatedAt: timeOf(createdAt),
    UpdatedAt: timeOf(updatedAt),
    Spec: { Name: name, Labels: labels, Data: caller.isRedacted ? undefined : data },
  };
}

async function list(store: FileStore, call: Call): Promise<Reply> {
  const filters = filtersParam(call.query, ["id", "name", "names", "label"]);
  const files = (await store.list(call)).filter(
    (file) =>
      matchesPrefixes(filters, file) &&
      filters.matches("names", (name) => name === file.name) &&
      filters.matchesLabels(file.labels),
  );
  return { status: 200, body: files.map((file) => viewOf(call, file)) };
}

/** These responses have no `Warnings`, so an unknown field is refused. */
async function parse(call: CreateCall) {
  const refuse = (warning: string): never => {
    throw invalid(warning.replace(" is ignored", " is not supported"));
  };
  const spec = FILE_SPEC.decode(await call.json(), "", refuse);
  const { Name = "", Labels = {}, Data = "" } = spec as { Name?: string; Labels?: Labels; Data?: string };
  if (!/^[\w+/\s-]*=*$/.test(Data.trim())) throw invalid("Data must be base64");
  return { name: Name, labels: Labels, content: Buffer.from(Data, "base64") };
}

export async function createFile(store: FileStore, call: CreateCall): Promise<Reply> {
  const { name, labels, content } = await parse(call);
  const { clock, random } = call.engine;
  if (!/^[a-z0-9]([\w.-]{0,62}[a-z0-9])?$/i.test(name))
    throw invalid("invalid name: use at most 64 of [a-zA-Z0-9-_.], with a letter or digit at each end");
  if (content.length === 0) throw invalid(`${store.kind} data must not be empty`);
  if ((await store.list(call)).some((file) => file.name === name))
    throw new EngineError(409, `${store.kind} ${name} already exists`);
  const now = clock.wallMs();
  const id = swarmIdOf(name, `${now} ${random.uint32()} ${random.uint32()}`);
  const digest = contentDigestOf({ id }, content);
  await store.put(call, { id, name, labels, digest, index: 1, createdAt: now, updatedAt: now }, content);
  emit(store, call, "create", { id, name });
  return { status: 201, body: { ID: id } };
}

export async function updateFile(store: FileStore, call: UpdateCall): Promise<Reply> {
  const { name, labels, content } = await parse(call);
  const file = await find(store, call);
  checkVersion(file.index, integerParam(call.query, "version"));
  if (name !== file.name || (content.length > 0 && contentDigestOf(file, content) !== file.digest))
    throw invalid(`only updates to Labels are allowed: give a ${store.kind} with other data a new name`);
  if (!isDeepStrictEqual(labels, file.labels)) {
    await store.put(call, { ...file, labels, index: file.index + 1, updatedAt: call.engine.clock.wallMs() });
    emit(store, call, "update", file);
  }
  return { status: 200 };
}

async function remove(store: FileStore, call: Call): Promise<Reply> {
  const file = await find(store, call);
  const users = call.engine.services.list(call.caller.namespace).filter(({ spec }) => {
    const { Secrets = [], Configs = [] } = spec.TaskTemplate.ContainerSpec;
    return store.kind === "secret"
      ? Secrets.some(({ SecretID, SecretName }) => SecretID === file.id || SecretName === file.name)
      : Configs.some(({ ConfigID, ConfigName }) => ConfigID === file.id || ConfigName === file.name);
  });
  const names = users.map(({ name }) => name).join(", ");
  if (names !== "")
    throw invalid(`${store.kind} '${file.name}' is in use by the following services: ${names}`);
  await store.remove(call, file);
  emit(store, call, "remove", file);
  return { status: 204 };
}

function emit(
  { kind }: FileStore,
  call: CreateCall,
  action: string,
  { id, name }: Pick<StoredFile, "id" | "name">,
) {
  call.engine.events.emit({ namespace: call.caller.namespace, type: kind, action, id, attributes: { name } });
}
