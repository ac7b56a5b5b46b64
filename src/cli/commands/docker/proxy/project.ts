// Finds the Compose project of a path, for a request that names none.
import { readFile } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import type { ResolveRequest } from "../../../../frameworks/docker/uploads/api.ts";

export type ProjectScope = Pick<ResolveRequest, "Project" | "ProjectDirectory">;

const COMPOSE_FILES = ["compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml"];

/** Takes the nearest Compose file, and the name that Compose gives its project without `--project-name`. */
export async function guessProject(
  path: string,
): Promise<Pick<ResolveRequest, "NearProject" | "NearDirectory"> | undefined> {
  for (let directory = path; directory !== dirname(directory); directory = dirname(directory)) {
    const read = (name: string) => readFile(join(directory, name), "utf8").catch(() => undefined);
    const file = (await Promise.all(COMPOSE_FILES.map(read))).find((text) => text !== undefined);
    if (file === undefined) continue;
    const [, fromVariable] =
      /^\s*(?:export\s+)?COMPOSE_PROJECT_NAME\s*=\s*["']?([\w-]+)/m.exec((await read(".env")) ?? "") ?? [];
    const [, fromFile] = /^\uFEFF?name:\s*["']?([\w-]+)/m.exec(file) ?? [];
    const NearProject = (fromVariable ?? fromFile ?? basename(directory))
      .toLowerCase()
      .replace(/[^\w-]/g, "")
      .replace(/^[_-]+/, "");
    return { NearProject, NearDirectory: directory };
  }
  return undefined;
}
