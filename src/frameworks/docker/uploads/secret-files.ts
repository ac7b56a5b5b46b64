// Replaces the content of a small read-only file, which is stored with its container.
import { UPLOAD_PATHS } from "../../../contract/uploads/api.ts";
import { invalid } from "../http/errors.ts";
import type { Call, Reply } from "../http/route.ts";
import { userRequestOf } from "../state/audit.ts";
import { engineErrorOf } from "./agent-requests.ts";
import type { SecretFile } from "./api.ts";
import { contentOf, SECRET_FILE } from "./mounts.ts";

/** The next start uses the stored content. A running container gets it from its agent. */
export async function replaceSecretFile({ engine, caller, query, json }: Call): Promise<Reply> {
  const file = SECRET_FILE.decode(await json(), "", () => undefined) as SecretFile;
  const { id, name, definition, status, runs } = engine.containers.find(
    caller.namespace,
    query.get("container") ?? "",
  );
  const old = definition.mounts.find(({ Destination }) => Destination === file.Target);
  if (old?.options?.content === undefined)
    throw invalid(`the container has no uploaded file at ${file.Target}`);
  const content = contentOf(file);
  if (content.data !== old.options.content.data || content.mode !== old.options.content.mode) {
    engine.checkRoom(caller.namespace);
    const mounts = definition.mounts.with(definition.mounts.indexOf(old), {
      ...old,
      options: { ...old.options, content },
    });
    const audit = userRequestOf(caller, "updated container", name);
    await engine.containers.update(id, { definition: { ...definition, mounts } }, audit);
  }
  const { agentAddress, containerId } = runs.at(-1) ?? {};
  if ((status === "running" || status === "paused") && agentAddress !== undefined)
    await engine.agentClient
      .json(agentAddress, {
        method: "PUT",
        path: UPLOAD_PATHS.configFile,
        query: { container: containerId, path: file.Target },
        body: Buffer.from(content.data, "base64"),
      })
      .catch((error: unknown) => Promise.reject(engineErrorOf(agentAddress, error)));
  return { status: 204 };
}
