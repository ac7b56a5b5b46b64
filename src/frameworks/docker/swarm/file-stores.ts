// Where secrets and configs are kept. A secret's value is a secret of Tepui's services. A config is copied into the
// definition of each app that uses it.
import { isUtf8 } from "node:buffer";
import { EngineError, invalid } from "../http/errors.ts";
import type { Call } from "../http/route.ts";
import { digestOf } from "../networks/model.ts";
import { userRequestOf } from "../state/audit.ts";
import { checkStoredSize } from "../state/tables.ts";
import { swarmIdOf } from "./find.ts";
import { callServices } from "./services-api.ts";
import type { Labels } from "./spec/types.ts";

type Context = Pick<Call, "engine" | "caller">;

export interface StoredFile {
  readonly id: string;
  readonly name: string;
  readonly labels: Labels;
  readonly index: number;
  readonly createdAt: number;
  readonly updatedAt: number;
  /** A config's content in base64. */
  readonly data?: string;
  /** Recognizes the content in an update. Absent for a secret that `tepui secret set` created. */
  readonly digest?: string;
}

export interface FileStore {
  readonly kind: "secret" | "config";
  list(context: Context): Promise<readonly StoredFile[]>;
  /** @param content absent if only the labels change */
  put(context: Context, file: StoredFile, content?: Buffer): Promise<void>;
  remove(context: Context, file: StoredFile): Promise<void>;
}

export function contentDigestOf({ id }: Pick<StoredFile, "id">, content: Buffer): string {
  return digestOf(id, content.toString("base64"));
}

export function secretPathOf(namespace: string, name: string): string {
  return namespace === "" ? name : `${namespace}/${name}`;
}

/** `version` is that of the value, which `tepui secret set` may have replaced since. */
export type SecretRecord = StoredFile & { readonly version?: number };
/** `isRestored`: a restore has given the value a new version without changing it. */
type ListedSecret = { readonly name: string; readonly version: number; readonly isRestored?: true };

const secretsOf = ({ engine }: Context) => engine.table<SecretRecord>("secrets");
const configsOf = ({ engine }: Context) => engine.table<StoredFile>("configs");

export const secretStore: FileStore = {
  kind: "secret",
  async list(context) {
    const { engine, caller } = context;
    const { namespace } = caller;
    const listing = await callServices(engine, caller, { method: "GET", path: "/v2/secrets" });
    const prefix = secretPathOf(namespace, "");
    return (listing as { readonly secrets: readonly ListedSecret[] }).secrets.flatMap(
      ({ name: path, version, isRestored }) => {
        const name = path.slice(prefix.length);
        if (!path.startsWith(prefix) || name.includes("/")) return [];
        const unrecorded = {
          id: swarmIdOf("secret", path),
          name,
          labels: {},
          index: 1,
          createdAt: 0,
          updatedAt: 0,
        };
        const { digest, ...record }: SecretRecord = secretsOf(context).get(namespace, name) ?? unrecorded;
        return digest !== undefined && (isRestored || record.version === version)
          ? { ...record, digest }
          : record;
      },
    );
  },
  async put(context, file, content) {
    const { engine, caller } = context;
    checkStoredSize(file);
    if (content !== undefined && !isUtf8(content))
      throw invalid("secret data must be UTF-8 text: encode binary data first, for example with base64");
    const path = `/v2/secrets/${secretPathOf(caller.namespace, file.name)}`;
    const stored =
      content &&
      (await callServices(engine, caller, { method: "PUT", path, body: { value: content.toString() } }));
    const version = stored === undefined ? {} : { version: (stored as ListedSecret).version };
    await secretsOf(context).put(caller.namespace, file.name, { ...file, ...version });
  },
  async remove(context, { name }) {
    const { engine, caller } = context;
    const path = `/v2/secrets/${secretPathOf(caller.namespace, name)}`;
    await callServices(engine, caller, { method: "DELETE", path });
    await secretsOf(context).delete(caller.namespace, name);
  },
};

export const configStore: FileStore = {
  kind: "config",
  list: async (context) => configsOf(context).list(context.caller.namespace),
  async put(context, file, content) {
    const { caller } = context;
    if (content !== undefined && configsOf(context).get(caller.namespace, file.name) !== undefined)
      throw new EngineError(409, `config ${file.name} already exists`);
    const record = content === undefined ? file : { ...file, data: content.toString("base64") };
    const request = userRequestOf(caller, "set config", file.name);
    await configsOf(context).put(caller.namespace, file.name, record, { request });
  },
  async remove(context, { name }) {
    const request = userRequestOf(context.caller, "removed config", name);
    await configsOf(context).delete(context.caller.namespace, name, { request });
  },
};
