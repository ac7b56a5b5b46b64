// The common path of all requests that change the desired state.
import type { Result } from "../../../../kernel/result.ts";
import type { Edit, Refusal } from "../../definitions/index.ts";
import type { AppDefinition, PathId, PodDefinition } from "../../definitions/types.ts";
import type { Wanted } from "../../model.ts";
import type { Changed, ChangeOptions } from "../../parts.ts";
import type { ApiContext } from "../context.ts";
import { ofGoodSize } from "../definition-sizes.ts";
import { withWarning } from "../ignored-input.ts";
import { type Reply, refused } from "../reply.ts";
import { type ApiRequest, flag } from "../request.ts";
import { withSameVolumes } from "../volume-guard.ts";

export interface Kept extends Changed {
  /** The first id in the request. */
  readonly id: PathId;
  /** True if the app, pod or group did not exist before. */
  readonly isNew: boolean;
  /** The desired state before the core assigned versions and service ports. */
  readonly asked: Wanted;
}

/** @param respond builds the response after the change is persisted */
export async function change(
  { services }: ApiContext,
  edit: Result<Edit, Refusal>,
  options: ChangeOptions,
  answer: (kept: Kept) => Reply,
): Promise<Reply> {
  if (!edit.ok) return refused(edit.error);
  const { ids, change: edited } = edit.value;
  const [id = "/"] = ids;
  const state = services.state();
  let isNew = false;
  let asked: Wanted | undefined;
  const changed = await services.change((wanted, version) => {
    isNew = !wanted.specs.has(id) && !wanted.groups.has(id);
    const next = withSameVolumes(wanted, ofGoodSize(wanted, edited(wanted, version)), state);
    if (next.ok) asked = next.value;
    return next;
  }, options);
  if (!changed.ok) return refused(changed.error);
  return withWarning(
    answer({ ...changed.value, id, isNew, asked: asked ?? changed.value.wanted }),
    edit.value,
  );
}

/** DELETE deletes persistent volumes, as in Marathon, unless the request has `keepVolumes=true`. */
export function deleteOptions(request: ApiRequest, isForcedByDefault = false): ChangeOptions {
  const keepVolumes = request.query.get("keepVolumes") ?? "false";
  return {
    force: flag(request, "force", isForcedByDefault),
    deleteVolumes: keepVolumes.trim().toLowerCase() === "false",
  };
}

export function appOf({ specs }: Wanted, id: PathId): AppDefinition | undefined {
  const spec = specs.get(id);
  return spec?.kind === "app" ? spec.definition : undefined;
}

export function podOf({ specs }: Wanted, id: PathId): PodDefinition | undefined {
  const spec = specs.get(id);
  return spec?.kind === "pod" ? spec.definition : undefined;
}
