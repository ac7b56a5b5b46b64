// Serves a file or a directory of a sandbox as a tar archive, also after its task has ended.
import { posix } from "node:path";
import { FILE_FORBIDDEN } from "../../http/files.ts";
import { atPath, FileError } from "../files/file-error.ts";
import { FileTree } from "../files/file-tree.ts";
import { SANDBOX_IN_PATH } from "../sandboxes/layout.ts";
import { handler, pack, send } from "./layer-endpoints.ts";
import { openInSandboxes } from "./sandbox-files.ts";
import { sandboxSubject } from "./subjects.ts";

export const serveSandboxArchive = handler(async (exchange) => {
  const { api, query } = exchange;
  const file = query.get("file") ?? ".";
  const path = pathInSandbox(file, api.agent.state.settings.sandboxMount);
  const sandbox = await openInSandboxes(api.workDirectory, query.get("path") ?? "");
  if (sandbox === null)
    throw new FileError(
      404,
      "the agent no longer has the task's sandbox: it removes sandboxes after a week, or earlier if it needs the room",
    );
  try {
    const object = sandboxSubject(api.agent.state, sandbox.realPath);
    if (api.client?.authorize([{ permission: "access_sandboxes", object }]))
      throw new FileError(403, FILE_FORBIDDEN.text);
    // A directory further up has the sandboxes of several tasks, each with its own permissions.
    if (!SANDBOX_IN_PATH.test(sandbox.realPath))
      throw new FileError(400, "Expecting a sandbox as 'path' in the query");
    const [{ packPath }, tree] = [await pack(), new FileTree(sandbox.handle, new Map())];
    await atPath(file, () => packPath(tree, path, (archive) => send(exchange, archive)));
  } finally {
    await sandbox.handle.close();
  }
});

/** Keeps a final `/.`, which selects a directory's contents. */
function pathInSandbox(file: string, sandboxMount: string): string {
  const relative = posix.relative(sandboxMount, posix.resolve(sandboxMount, file));
  if (relative.split("/")[0] === ".." || file.includes("\0"))
    throw new FileError(400, `${file} is outside the sandbox, which is all that remains of a finished task`);
  if (relative === "") return "/.";
  return file.endsWith("/.") ? `/${relative}/.` : `/${relative}`;
}
