// Creates the networks, secrets and configs that the services of a stack need.
import { parseNetworkRequest } from "../../frameworks/docker/networks/request.ts";
import { createFile, updateFile } from "../../frameworks/docker/swarm/file-routes.ts";
import {
  configStore,
  contentDigestOf,
  type FileStore,
  type StoredFile,
  secretStore,
} from "../../frameworks/docker/swarm/file-stores.ts";
import type { AppContext } from "../../frameworks/docker/swarm/spec/app.ts";
import type { CreateRequest, StackRequests } from "./recorder.ts";

export interface StackContext extends AppContext {
  /** The wall clock time of the fork. Undefined in a new cluster. */
  readonly forkedAt: number | undefined;
  assume(assumption: string): void;
}

export async function ensureObjects(context: StackContext, stack: StackRequests): Promise<void> {
  const tasks = stack.services.map(({ TaskTemplate }) => TaskTemplate);
  for (const request of stack.networks) await ensureNetwork(context, request.Name, request);
  for (const request of stack.secrets) await ensureFile(context, secretStore, request.Name, request);
  for (const request of stack.configs) await ensureFile(context, configStore, request.Name, request);
  for (const {
    Networks = [],
    ContainerSpec: { Secrets = [], Configs = [] },
  } of tasks) {
    for (const { Target = "" } of Networks) await ensureNetwork(context, Target);
    for (const { SecretName = "" } of Secrets) await ensureFile(context, secretStore, SecretName);
    for (const { ConfigName = "" } of Configs) await ensureFile(context, configStore, ConfigName);
  }
}

/** A fork knows which objects exist. */
function assumeExternal({ forkedAt, assume }: StackContext, object: string): void {
  if (forkedAt !== undefined)
    throw new Error(`the external ${object} does not exist in the recorded cluster`);
  assume(`the external ${object} exists`);
}

/** @param request absent for a reference to the network */
async function ensureNetwork(context: StackContext, Name: string, request?: CreateRequest): Promise<void> {
  const { engine, caller } = context;
  if ((await engine.networks.list(caller.namespace)).some(({ name }) => name === Name)) return;
  if (request === undefined) assumeExternal(context, `network ${Name}`);
  const warn = (warning: string) => context.warn(`network ${Name}: ${warning}`);
  const { warnings } = await engine.networks.create(
    caller,
    parseNetworkRequest({ Name, Driver: "overlay", ...request }, warn),
  );
  for (const warning of warnings) warn(warning);
}

/** @param request absent for a reference to the file */
async function ensureFile(
  context: StackContext,
  store: FileStore,
  Name: string,
  request?: CreateRequest,
): Promise<void> {
  const file = (await store.list(context)).find(({ name }) => name === Name);
  const call = { ...context, json: async () => ({ ...(request ?? { Name, Data: btoa(store.kind) }) }) };
  if (file === undefined) {
    if (request === undefined) assumeExternal(context, `${store.kind} ${Name}`);
    await createFile(store, call);
  } else if (request !== undefined) {
    await supplyContent(context, store, file, request);
    const query = new URLSearchParams({ version: String(file.index) });
    await updateFile(store, { ...call, params: { id: file.id }, query }).catch((error: Error) => {
      throw Object.assign(error, { message: `${store.kind} ${Name}: ${error.message}` });
    });
  }
}

/** A fork lacks the values of secrets, and a fork of a support bundle also the contents of configs. */
async function supplyContent(
  context: StackContext,
  store: FileStore,
  file: StoredFile,
  { Data = "" }: CreateRequest,
): Promise<void> {
  const digestOf = (data = "") => contentDigestOf(file, Buffer.from(data, "base64"));
  const isRecorded = context.forkedAt !== undefined && file.createdAt <= context.forkedAt;
  if (!isRecorded || [Data, file.data].some((data) => digestOf(data) === file.digest)) return;
  context.assume(`the ${store.kind} ${file.name} is unchanged; docker stack deploy refuses a changed one`);
  const supplied = { ...file, digest: digestOf(Data) };
  if (store.kind === "config") await store.put(context, { ...supplied, data: Data });
  else await store.put(context, supplied, Buffer.from(Data, "base64"));
}
