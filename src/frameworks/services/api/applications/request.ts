// Reads the body of `POST /v2/releases`, and turns its services into one edit.
import type { ReleaseRequest } from "../../../../contract/calls/releases.ts";
import { isObject } from "../../../../kernel/is-object.ts";
import { err, ok, type Result } from "../../../../kernel/result.ts";
import { type ApiRequest, bodyOf, queryFlag } from "../../../shared/api/request.ts";
import { absolutePath, isValidPath, ROOT } from "../../../shared/definitions/paths.ts";
import { createRejection, type Rejection, rejectionOfPart } from "../../../shared/definitions/rejection.ts";
import type { PathId } from "../../../shared/definitions/types.ts";
import { APPLICATION_ID_CHARACTERS_MAX, EXPIRY_SECONDS_MAX } from "../../core/limits.ts";
import { changeApp, changeApps, changeGroup, changePod, type Edit } from "../../definitions/index.ts";
import type { DesiredState } from "../../model.ts";
import type { ApiContext } from "../context.ts";
import { strictEdit } from "../guards/strict.ts";
import { countFieldsOf } from "../handlers/definitions.ts";

type Item = NonNullable<ReleaseRequest["services"]>[number];

const NO_HISTORY = { spec: () => undefined, desiredState: () => undefined };

export function parseRelease(request: ApiRequest): Result<ReleaseRequest, Rejection> {
  const body = bodyOf(request);
  if (!body.ok) return body;
  const error = isObject(body.value) ? errorIn(body.value) : "the body must be an object";
  return error === undefined ? ok(body.value as ReleaseRequest) : err(createRejection(422, error));
}

function errorIn(body: Readonly<Record<string, unknown>>): string | undefined {
  const { application, copyOf, services = [], jobs = [], expiresAfterSeconds: seconds = 1, ...others } = body;
  const [unknown] = Object.keys(others);
  if (unknown !== undefined) return `a release has no field ${unknown}`;
  if (!Array.isArray(services) || !services.every(isItem))
    return "services must be a list of objects with a kind (app, pod or group) and a body with an id";
  if (!Array.isArray(jobs) || !jobs.every(isObject)) return "jobs must be a list of objects";
  if (services.length + jobs.length === 0) return "a release needs a service or a job";
  if (typeof seconds !== "number" || seconds < 1 || seconds > EXPIRY_SECONDS_MAX)
    return `expiresAfterSeconds must be a number from 1 to ${EXPIRY_SECONDS_MAX} (EXPIRY_SECONDS_MAX)`;
  if (copyOf !== undefined && (application === undefined || (copyOf !== ROOT && !isApplicationId(copyOf))))
    return "copyOf must be the path of a group, and needs an application";
  return application === undefined || isApplicationId(application)
    ? undefined
    : "application must be a path of lowercase letters, digits and dashes, such as /shop";
}

function isItem(item: unknown): boolean {
  if (!isObject(item) || !isObject(item.body)) return false;
  return (
    item.kind === "group" || (["app", "pod"].includes(`${item.kind}`) && typeof item.body.id === "string")
  );
}

function isApplicationId(id: unknown): boolean {
  if (typeof id !== "string" || id.length > APPLICATION_ID_CHARACTERS_MAX) return false;
  return isValidPath(id) && absolutePath(id) !== ROOT;
}

function idOf({ body }: Item): PathId {
  return absolutePath(typeof body.id === "string" ? body.id : "");
}

/** The apps come first and together, so that a long list costs one draft. */
export function editOf(
  context: ApiContext,
  request: ApiRequest,
  items: readonly Item[],
): Result<Edit, Rejection> {
  const { rights, settings, services } = context;
  const [force, prune, dropVolumes] = ["force", "prune", "dropVolumes"].map((name) =>
    queryFlag(request, name),
  );
  const options = { partial: false, create: true, force: force === true };
  const strict = (edit: Result<Edit, Rejection>) => strictEdit(edit, { rights, dropVolumes });
  const complete = (item: Item) => {
    const current = services.state().desired.specs.get(idOf(item));
    return { ...countFieldsOf(current?.kind === item.kind ? current : undefined), ...item.body };
  };
  const editOfItem = (item: Item): Result<Edit, Rejection> => {
    if (item.kind === "app")
      return strict(changeApp(idOf(item), complete(item), options, NO_HISTORY, settings));
    if (item.kind === "pod") return strict(changePod(idOf(item), complete(item), options, settings));
    return strict(changeGroup(ROOT, item.body, NO_HISTORY, settings, { prune: prune === true }));
  };
  /** An error of the apps together does not say which one it is about. */
  const blame = (among: readonly Item[], rejection: Rejection, desired?: DesiredState, version = "") => {
    for (const item of among) {
      const edit = editOfItem(item);
      const result = edit.ok && desired !== undefined ? edit.value.change(desired, version) : edit;
      if (!result.ok) return err(rejectionOfPart(idOf(item), result.error));
    }
    return err(rejection);
  };
  const apps = items.filter(({ kind }) => kind === "app");
  const batches = [
    { items: apps, edit: strict(changeApps(apps.map(complete), options, NO_HISTORY, settings)) },
    ...items.filter(({ kind }) => kind !== "app").map((item) => ({ items: [item], edit: editOfItem(item) })),
  ];
  const edits: { readonly items: readonly Item[]; readonly edit: Edit }[] = [];
  for (const batch of batches) {
    if (!batch.edit.ok) return blame(batch.items, batch.edit.error);
    edits.push({ items: batch.items, edit: batch.edit.value });
  }
  return ok({
    ids: edits.flatMap(({ edit }) => edit.ids),
    ignoredFields: edits.flatMap(({ edit }) => edit.ignoredFields),
    change(desired, version) {
      let next = desired;
      for (const batch of edits) {
        const changed = batch.edit.change(next, version);
        if (!changed.ok) return blame(batch.items, changed.error, next, version);
        next = changed.value;
      }
      return ok(next);
    },
  });
}
