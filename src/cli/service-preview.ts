// Previews a change: which apps and pods would be created, changed or deleted, and which fields would be ignored.

import { withSameVolumes } from "../frameworks/services/api/volume-guard.ts";
import { isSameValue } from "../frameworks/services/core/same-value.ts";
import { ServicePorts } from "../frameworks/services/core/service-ports.ts";
import {
  changeApp,
  changeGroup,
  changePod,
  type DefinitionSettings,
  defaultSettings,
  type Edit,
  type Feature,
  type Ignored,
  ignoredOf,
  type Refusal,
  readShownTree,
} from "../frameworks/services/definitions/index.ts";
import { NULL_NUMBER } from "../frameworks/services/definitions/reader.ts";
import type { RunSpec, Wanted } from "../frameworks/services/model.ts";
import { pushAll } from "../kernel/lists.ts";
import type { Result } from "../kernel/result.ts";
import { refusalText, type ServicesClient } from "./client/services.ts";
import { Problems } from "./problems.ts";
import type { WantedItem } from "./service-files.ts";

export interface Preview {
  readonly changes: readonly SpecChange[];
  /** Each with the location of its definition. */
  readonly ignored: readonly (Ignored & { readonly place: string })[];
}

export interface SpecChange {
  readonly id: string;
  readonly kind: "new" | "changed" | "deleted";
  readonly fields: readonly FieldChange[];
  /** Describes a new item that is not a service, such as a job. */
  readonly summary?: string;
}

export interface FieldChange {
  /** `container.docker.image` */
  readonly field: string;
  readonly before?: unknown;
  readonly after?: unknown;
}

interface InfoShown {
  readonly marathon_config: {
    readonly features?: readonly string[] | null;
    readonly mesos_role?: string | null;
    readonly default_network_name?: string | null;
  };
}

export interface Situation {
  readonly wanted: Wanted;
  readonly settings: DefinitionSettings;
}

export async function situationOf(client: ServicesClient): Promise<Situation> {
  const [info, groups] = await Promise.all([
    client.get<InfoShown>("/v2/info"),
    client.get<unknown>("/v2/groups"),
  ]);
  const wanted = readShownTree(groups);
  if (!wanted.ok)
    throw new Error(`invalid response from the services API: ${refusalText(wanted.error.body)}`);
  const { default_network_name: network, features, mesos_role: role } = info.marathon_config;
  const settings = {
    ...defaultSettings,
    mesosRole: role ?? defaultSettings.mesosRole,
    features: new Set((features ?? []) as readonly Feature[]),
    ...(network ? { defaultNetworkName: network } : {}),
  };
  return { settings, wanted: wanted.value };
}

/** @throws MultiError with all validation errors */
export function previewOf(items: readonly WantedItem[], { settings, wanted }: Situation): Preview {
  const problems: string[] = [];
  const ignored: Preview["ignored"][number][] = [];
  let after = wanted;
  for (const item of items) {
    const edit = editOf(item, settings);
    const changed = edit.ok
      ? withSameVolumes(after, edit.value.change(after, new Date(0).toISOString()))
      : edit;
    if (edit.ok)
      pushAll(
        ignored,
        ignoredOf(edit.value.unknown).map((each) => ({ ...each, place: item.place })),
      );
    if (changed.ok) after = changed.value;
    else problems.push(problemText(item, changed.error));
  }
  for (const { path, place, reason } of ignored)
    if (reason === NULL_NUMBER) problems.push(`${place}: ${path} ${reason}`);
  // A misspelled field is often the cause of a validation error.
  const typos = ignored
    .filter(({ nearest }) => nearest !== undefined)
    .map((each) => ignoredText(each).slice(2));
  if (problems.length > 0) throw new Problems([...typos, ...problems]);
  return { changes: changesBetween(wanted, after), ignored };
}

function problemText({ place }: WantedItem, { body }: Refusal): string {
  return place === "--name" ? refusalText(body) : `${place}: ${refusalText(body)}`;
}

const noPast = { spec: () => undefined, wanted: () => undefined };

function editOf({ body, kind }: WantedItem, settings: DefinitionSettings): Result<Edit, Refusal> {
  const id = typeof body.id === "string" ? body.id : "";
  if (kind === "group") return changeGroup("/", body, noPast, settings);
  if (kind === "pod") return changePod(id, body, { force: true }, settings);
  return changeApp(id, body, { partial: false, create: true, force: true }, noPast, settings);
}

export function changesBetween(before: Wanted, after: Wanted): readonly SpecChange[] {
  const ids = [...new Set([...before.specs.keys(), ...after.specs.keys()])].sort();
  return ids.flatMap((id): readonly SpecChange[] => {
    const [old, next] = [before.specs.get(id), after.specs.get(id)];
    if (next === undefined) return [{ id, kind: "deleted", fields: [] }];
    const fields = [...fieldsBetween("", plain(old, old), plain(next, old))];
    if (fields.length === 0) return [];
    return [{ id, kind: old === undefined ? "new" : "changed", fields }];
  });
}

/** Omits the fields that change with every version. Assigned service ports carry over between versions. */
function plain(spec: RunSpec | undefined, old: RunSpec | undefined): unknown {
  if (spec === undefined) return {};
  const { definition } = old === undefined ? spec : new ServicePorts().fill(spec, old);
  const { id: _id, version: _version, ...rest } = definition;
  if (!("versionInfo" in rest)) return rest;
  const { versionInfo: _info, ...app } = rest;
  return app;
}

export function* fieldsBetween(field: string, before: unknown, after: unknown): Generator<FieldChange> {
  if (isSameValue(before, after)) return;
  if (Array.isArray(before) && Array.isArray(after) && before.length === after.length) {
    for (const [at, each] of before.entries()) yield* fieldsBetween(`${field}(${at})`, each, after[at]);
    return;
  }
  if (!isMap(before) || !isMap(after)) {
    yield { field, ...(before === undefined ? {} : { before }), ...(after === undefined ? {} : { after }) };
    return;
  }
  for (const name of new Set([...Object.keys(before), ...Object.keys(after)])) {
    yield* fieldsBetween(field === "" ? name : `${field}.${name}`, before[name], after[name]);
  }
}

function isMap(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/** Lists each changed field. New items get a one-line summary. */
export function previewLines({ changes, ignored }: Preview): readonly string[] {
  const lines = changes.flatMap(({ fields, id, kind, summary }) => {
    if (kind === "deleted") return [`- ${id} will be deleted`];
    if (kind === "new") return [`+ ${id} will be created: ${summary ?? summaryOf(fields)}`];
    return [`~ ${id} will be updated`, ...fields.map((each) => `    ${fieldText(each)}`)];
  });
  return [...(lines.length === 0 ? ["no changes"] : lines), ...ignored.map(ignoredText)];
}

export function ignoredText({ nearest, path, place, reason }: Preview["ignored"][number]): string {
  if (reason !== undefined) return `! ${place}: ${path} ${reason}`;
  const hint = nearest === undefined ? "" : `; did you mean "${nearest}"?`;
  return `! ${place}: unknown field ${path} is ignored${hint}`;
}

function summaryOf(fields: readonly FieldChange[]): string {
  const of = (name: string) => fields.find(({ field }) => field === name)?.after;
  const scaling = of("scaling");
  const instances = of("instances") ?? (isMap(scaling) ? scaling.instances : undefined);
  const container = of("container");
  const docker = isMap(container) ? container.docker : undefined;
  const image = isMap(docker) ? docker.image : undefined;
  const what = image ?? of("cmd") ?? of("args");
  const count = instances === 1 ? "1 instance" : `${instances} instances`;
  return what === undefined ? count : `${count} of ${shown(what)}`;
}

function fieldText({ after, before, field }: FieldChange): string {
  if (before === undefined) return `${field}: ${shown(after)} (new)`;
  return after === undefined
    ? `${field}: ${shown(before)} (removed)`
    : `${field}: ${shown(before)} → ${shown(after)}`;
}

function shown(value: unknown): string {
  return typeof value === "string" ? value : JSON.stringify(value);
}
