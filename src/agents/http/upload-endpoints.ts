// Serves uploads into named volumes, and new content for the config files of a running container.
import { constants } from "node:fs";
import { open } from "node:fs/promises";
import { isUploadPath, UPLOAD_CHANGES_ENTRY, UPLOAD_PATHS } from "../../contract/uploads/api.ts";
import {
  SECRET_FILE_BYTES_MAX,
  UPLOAD_BYTES_MAX,
  UPLOAD_RECORD_BYTES_MAX,
} from "../../contract/uploads/limits.ts";
import { readBody } from "../../http/request-body.ts";
import { EMPTY_OK, respondJson, sendText } from "../../http/responses.ts";
import { asId } from "../../kernel/ids.ts";
import { namespacesOfOwner } from "../../kernel/namespaced-names.ts";
import { atPath, FileError } from "../files/file-error.ts";
import { FileTree, ignoreMissing } from "../files/file-tree.ts";
import { ARCHIVE_ENTRIES_MAX } from "../files/limits.ts";
import { type ReadArchive, withUpload } from "../files/upload.ts";
import { exclusively } from "../volumes/named-data.ts";
import { applyUpload } from "../volumes/uploads/apply.ts";
import { uploadState } from "../volumes/uploads/state.ts";
import { isLimitedMember } from "./container-calls.ts";
import {
  authorize,
  authorizeFiles,
  type Exchange,
  filesOf,
  handler,
  pack,
  rootSession,
  send,
  unlessStalled,
} from "./layer-endpoints.ts";

/** Leaves room for the archive's headers and its list of changes. */
const LIMITS = { bytes: UPLOAD_BYTES_MAX + 4 * UPLOAD_RECORD_BYTES_MAX, entries: ARCHIVE_ENTRIES_MAX };

export const UPLOAD_HANDLERS = {
  [UPLOAD_PATHS.uploads]: handler((each) => (each.request.method === "PUT" ? upload(each) : showState(each))),
  [UPLOAD_PATHS.files]: handler(async (exchange) => {
    const { packPath } = await pack();
    await withVolume(exchange, (tree, path) => packPath(tree, path, (archive) => send(exchange, archive)));
  }),
  [UPLOAD_PATHS.configFile]: handler(rewriteConfigFile),
};

async function showState(exchange: Exchange): Promise<void> {
  respondJson(exchange.response, await withVolume(exchange, uploadState));
}

async function upload(exchange: Exchange): Promise<void> {
  const { api, query, request, response } = exchange;
  const key = `upload ${authorizeVolume(exchange)}`;
  api.disableTimeout(request);
  const body = unlessStalled(response, request.iterator({ destroyOnReturn: false }));
  const volume = { owner: query.get("owner") ?? "", name: query.get("volume") ?? "" };
  await api.agent.uploadRoom.receive(volume, body, (upload) => {
    const apply = async (read: ReadArchive) => {
      await upload.reserve(await diskBytesOf(read));
      await exclusively(key, () => withVolume(exchange, (tree, path) => applyUpload(tree, path, read)));
    };
    return withUpload(upload.body, api.workDirectory, apply, LIMITS);
  });
  sendText(response, EMPTY_OK);
}

/** An upload that only removes files needs no room. */
async function diskBytesOf(read: ReadArchive): Promise<number> {
  let [bytes, count] = [0, 0];
  await read(async ({ name, diskBytes }) => {
    if (count++ > 0 || name !== UPLOAD_CHANGES_ENTRY) bytes += diskBytes;
  });
  return bytes;
}

async function withVolume<T>(
  exchange: Exchange,
  use: (tree: FileTree, path: string) => Promise<T>,
): Promise<T> {
  const directory = authorizeVolume(exchange);
  const path = exchange.query.get("path") ?? "";
  if (!isUploadPath(path)) throw new FileError(400, "Expecting a valid 'path' in the query");
  const root = await open(directory, constants.O_DIRECTORY | constants.O_NOFOLLOW).catch(ignoreMissing);
  if (root === undefined) throw new FileError(410, "the volume has no data on this agent");
  return await atPath(path, () => use(new FileTree(root, new Map()), path)).finally(() => root.close());
}

/** Allows those who could launch a task with the volume and enter it as root. @returns its data directory */
function authorizeVolume({ api, query }: Exchange): string {
  const [owner, name] = [query.get("owner") ?? "", query.get("volume") ?? ""];
  if (isLimitedMember(api.client))
    throw new FileError(403, "A member of a namespace uploads files through Docker's API");
  const [namespace] = namespacesOfOwner(owner);
  const principal = namespace === undefined ? owner : (api.client?.principal?.name ?? "");
  authorize(api, rootSession({ ...(principal !== "" && { principal }), ...(namespace && { namespace }) }));
  if (namespace !== undefined)
    authorize(api, [{ permission: "register_frameworks", object: { role: namespace } }]);
  const directory = api.agent.volumeData(owner, name);
  if (directory === undefined) throw new FileError(410, `the volume ${name} is not on this agent`);
  return directory;
}

async function rewriteConfigFile(exchange: Exchange): Promise<void> {
  const { api, query, request, response } = exchange;
  await authorizeFiles(exchange);
  const { containerId, spec } = api.agent.state.containers.get(asId(query.get("container") ?? "")) ?? {};
  const path = query.get("path");
  const index = spec?.mounts?.findIndex((mount) => "configMode" in mount && mount.target === path) ?? -1;
  if (containerId === undefined || index < 0)
    throw new FileError(404, `the container has no config file ${path}`);
  const body = await readBody(request, SECRET_FILE_BYTES_MAX);
  if (body.kind !== "whole") throw new FileError(413, "the file is too large (SECRET_FILE_BYTES_MAX)");
  await atPath(`${path}`, () => filesOf(exchange).rewriteSecret(containerId, index, body.bytes));
  sendText(response, EMPTY_OK);
}
