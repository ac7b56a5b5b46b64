// Turns create and update requests for apps into edits of the desired state.
import { err, ok, type Result } from "../../../kernel/result.ts";
import { isSameValue } from "../core/same-value.ts";
import type { Wanted } from "../model.ts";
import { completeApp } from "./app.ts";
import { partOfApp, wholeApp } from "./app-shape.ts";
import { refusalOf, when } from "./common-rules.ts";
import { discardedFields } from "./discarded.ts";
import type { Edit, Past } from "./edit.ts";
import { conflictOf, modernPart } from "./modern.ts";
import { absolutePath, ROOT } from "./paths.ts";
import { readWhole } from "./read-whole.ts";
import { isObject, list, type Unknown } from "./reader.ts";
import { type Refusal, refusal } from "./refusal.ts";
import { rolesFor } from "./roles.ts";
import type { DefinitionSettings } from "./settings.ts";
import { type Draft, draftOf, finished, putSpec, sharedIdRefusal } from "./tree.ts";
import type { App, AppDefinition, PathId } from "./types.ts";

export interface ChangeAppOptions {
  /** If true, omitted fields retain their values. Otherwise they get their defaults. */
  readonly partial: boolean;
  /** Whether to create a missing app: true for PUT, false for PATCH. */
  readonly create: boolean;
  readonly force: boolean;
}

/** POST /v2/apps */
export function createApp(body: unknown, settings: DefinitionSettings): Result<Edit, Refusal> {
  const unknown: Unknown[] = [];
  const read = readWhole(wholeApp, body, unknown);
  if (!read.ok) return read;
  const id = absolutePath(read.value.id);
  return ok({
    ids: [id],
    unknown: [...unknown, ...discardedFields(read.value, settings)],
    change(wanted, version) {
      const roles = rolesFor(id, wanted, settings);
      const app = completeApp(read.value, { base: ROOT, roles, settings, version });
      if (!app.ok) return app;
      if (wanted.specs.get(id)?.kind === "app") {
        return err(refusal(409, `An app with id [${id}] already exists.`));
      }
      return withApps(wanted, [app.value], version, settings);
    },
  });
}

function withApps(
  wanted: Wanted,
  apps: readonly AppDefinition[],
  version: string,
  settings: DefinitionSettings,
): Result<Wanted, Refusal> {
  const draft: Draft = draftOf(wanted, version, settings);
  for (const definition of apps) {
    const isWrong = sharedIdRefusal(draft, definition.id, "app");
    if (isWrong !== undefined) return err(isWrong);
    putSpec(draft, { kind: "app", definition });
  }
  return finished(
    draft,
    apps.map(({ id }) => id),
  );
}

interface Update {
  readonly id: PathId;
  /** True if the request contains a list of apps. */
  readonly isListed: boolean;
  readonly json: Readonly<Record<string, unknown>>;
  readonly part: Partial<App>;
}

/** PUT and PATCH /v2/apps/{id} */
export function changeApp(
  path: PathId,
  body: unknown,
  options: ChangeAppOptions,
  past: Past,
  settings: DefinitionSettings,
): Result<Edit, Refusal> {
  const unknown: Unknown[] = [];
  // Marathon treats an empty array as an empty update.
  const part = readWhole(partOfApp, Array.isArray(body) && body.length === 0 ? {} : body, unknown);
  if (!part.ok) return part;
  const id = absolutePath(path);
  const json = isObject(body) ? { ...body, id } : { id };
  const update: Update = { id, isListed: false, json, part: part.value };
  return ok(editOf([update], unknown, options, past, settings));
}

/** PUT and PATCH /v2/apps */
export function changeApps(
  body: unknown,
  options: ChangeAppOptions,
  past: Past,
  settings: DefinitionSettings,
): Result<Edit, Refusal> {
  const unknown: Unknown[] = [];
  const parts = readWhole(list(partOfApp), body, unknown);
  if (!parts.ok) return parts;
  const bodies: readonly unknown[] = Array.isArray(body) ? body : [];
  const updates: Update[] = [];
  for (const [index, part] of parts.value.entries()) {
    if (part.id === undefined) {
      return err(refusal(422, "requirement failed: App Update must have app id set"));
    }
    const id = absolutePath(part.id);
    const json = bodies[index];
    updates.push({ id, isListed: true, json: isObject(json) ? { ...json, id } : { id }, part });
  }
  return ok(editOf(updates, unknown, options, past, settings));
}

function editOf(
  updates: readonly Update[],
  unknown: readonly Unknown[],
  options: ChangeAppOptions,
  past: Past,
  settings: DefinitionSettings,
): Edit {
  return {
    ids: updates.map(({ id }) => id),
    unknown: [
      ...unknown,
      ...(options.partial ? [] : updates.flatMap(({ part }) => discardedFields(part, settings))),
    ],
    change(wanted, version) {
      const apps: AppDefinition[] = [];
      for (const update of updates) {
        const app = updatedApp(update, wanted, version, options, past, settings);
        if (!app.ok) return app;
        apps.push(app.value);
      }
      return withApps(wanted, apps, version, settings);
    },
  };
}

function updatedApp(
  { id, isListed, json, part }: Update,
  wanted: Wanted,
  version: string,
  options: ChangeAppOptions,
  past: Past,
  settings: DefinitionSettings,
): Result<AppDefinition, Refusal> {
  const roles = rolesFor(id, wanted, settings, { force: options.force });
  const spec = wanted.specs.get(id);
  const current = spec?.kind === "app" ? spec.definition : undefined;
  const context = { base: ROOT, roles, settings, version, storedChecks: current?.healthChecks };
  const isMissing = current === undefined && !options.create;
  const unknownApp = err(refusal(404, `App '${id}' does not exist`));
  if (isMissing && isListed) return unknownApp;
  if (current === undefined || !options.partial) {
    const whole = readWhole(wholeApp, json);
    const app = whole.ok ? completeApp(whole.value, context) : whole;
    return app.ok && isMissing ? unknownApp : app;
  }
  // An app copied from a GET response also has a version, but is not a rollback request.
  if (part.version !== undefined && part.versionInfo === undefined) return olderApp(id, part, past);
  const conflict = conflictOf(part);
  if (conflict !== undefined) return err(refusal(500, conflict));
  const { healthChecks, ...others } = part;
  const changes = isSameValue(healthChecks, current.healthChecks) ? others : part;
  const merged: App = { ...current, ...modernPart(changes, settings), id };
  return completeApp(merged, { ...context, isUpdate: true });
}

/** A `version` in a partial update rolls the app back to that version. */
function olderApp(id: PathId, part: Partial<App>, past: Past): Result<AppDefinition, Refusal> {
  const { id: _, version = "", ...others } = part;
  const isMixed = Object.keys(others).length > 0;
  const isWrong = refusalOf(
    when(isMixed, "", "The 'version' field may only be combined with the 'id' field."),
  );
  if (isWrong !== undefined) return err(isWrong);
  const older = past.spec(id, version);
  return older?.kind === "app" ? ok(older.definition) : err(refusal(404, `App '${id}' does not exist`));
}
