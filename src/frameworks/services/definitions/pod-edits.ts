// Turns create and update requests for pods into edits of the desired state.
import { err, ok, type Result } from "../../../kernel/result.ts";
import type { Wanted } from "../model.ts";
import type { Edit } from "./edit.ts";
import { absolutePath } from "./paths.ts";
import { completePod } from "./pod.ts";
import { wholePod } from "./pod-shape.ts";
import { readWhole } from "./read-whole.ts";
import type { Unknown } from "./reader.ts";
import { type Refusal, refusal } from "./refusal.ts";
import { rolesFor } from "./roles.ts";
import type { DefinitionSettings } from "./settings.ts";
import { draftOf, finished, putSpec, sharedIdRefusal } from "./tree.ts";
import type { PathId, Pod } from "./types.ts";

/** POST /v2/pods */
export function createPod(body: unknown, settings: DefinitionSettings): Result<Edit, Refusal> {
  const unknown: Unknown[] = [];
  const read = readWhole(wholePod, body, unknown);
  if (!read.ok) return read;
  const id = absolutePath(read.value.id);
  return ok({
    ids: [id],
    unknown,
    change(wanted, version) {
      const changed = withPod(wanted, read.value, version, { force: false, settings });
      const isThere = changed.ok && wanted.specs.get(id)?.kind === "pod";
      return isThere ? err(refusal(409, `A pod with id [${id}] already exists.`)) : changed;
    },
  });
}

/** PUT /v2/pods/{id}. Creates the pod if it does not exist. */
export function changePod(
  path: PathId,
  body: unknown,
  { force }: { readonly force: boolean },
  settings: DefinitionSettings,
): Result<Edit, Refusal> {
  const unknown: Unknown[] = [];
  const read = readWhole(wholePod, body, unknown);
  if (!read.ok) return read;
  const id = absolutePath(path);
  const differs = refusal(400, `'${id}' does not match definition's id ('${read.value.id}')`);
  if (absolutePath(read.value.id) !== id) return err(differs);
  return ok({
    ids: [id],
    unknown,
    change: (wanted, version) => withPod(wanted, read.value, version, { force, settings }),
  });
}

function withPod(
  wanted: Wanted,
  brought: Pod,
  version: string,
  { force, settings }: { readonly force: boolean; readonly settings: DefinitionSettings },
): Result<Wanted, Refusal> {
  const id = absolutePath(brought.id);
  const roles = rolesFor(id, wanted, settings, { force });
  const pod = completePod(brought, { roles, settings, version });
  if (!pod.ok) return pod;
  const isWrong = sharedIdRefusal(wanted, id, "pod");
  if (isWrong !== undefined) return err(isWrong);
  const draft = draftOf(wanted, version, settings);
  putSpec(draft, { kind: "pod", definition: pod.value });
  return finished(draft, [id]);
}
