// Previews a change: which apps and pods would be created, changed or deleted, and which fields would have no effect.

import {
  checkNamespaceRules,
  commonGrantsOf,
  launchedBy,
} from "../../frameworks/services/api/guards/namespaces.ts";
import { checkRoutes } from "../../frameworks/services/api/guards/routes.ts";
import { strictEdit } from "../../frameworks/services/api/guards/strict.ts";
import { checkVolumesUnchanged } from "../../frameworks/services/api/guards/volumes.ts";
import { checkWriters } from "../../frameworks/services/api/guards/writers.ts";
import { ServicePorts } from "../../frameworks/services/core/state/service-ports.ts";
import { changedKeys } from "../../frameworks/services/definitions/edits/overlay-map.ts";
import {
  changeApp,
  changeGroup,
  changePod,
  type DefinitionSettings,
  defaultSettings,
  type Edit,
  type Feature,
  parseGroupTree,
} from "../../frameworks/services/definitions/index.ts";
import { addedClaims } from "../../frameworks/services/discovery/claims.ts";
import { labelWarnings } from "../../frameworks/services/discovery/label-errors.ts";
import type { DesiredState, RunSpec } from "../../frameworks/services/model.ts";
import { summarizeConfig } from "../../frameworks/shared/config-summary.ts";
import {
  diffFields,
  type FieldChange,
  formatFieldChange,
  formatFieldValue,
} from "../../frameworks/shared/definitions/diff-fields.ts";
import { type FieldWarning, toFieldWarnings } from "../../frameworks/shared/definitions/field-warnings.ts";
import { NO_NAMESPACES } from "../../frameworks/shared/definitions/namespaces.ts";
import type { Rejection } from "../../frameworks/shared/definitions/rejection.ts";
import { isObject } from "../../kernel/is-object.ts";
import { pushAll } from "../../kernel/lists.ts";
import type { Result } from "../../kernel/result.ts";
import { MultiError } from "../format/multi-error.ts";
import type { Removals, ServicesClient } from "./client.ts";
import { formatValidationError } from "./client.ts";
import type { DefinitionItem } from "./definition-files.ts";
import { flagOfField } from "./field-flags.ts";
import { type NamespacesInfo, parseNamespaces } from "./namespace-info.ts";

export interface Preview {
  readonly changes: readonly SpecChange[];
  /** Each with the location of its definition. */
  readonly ignored: readonly (FieldWarning & { readonly place: string })[];
}

export interface SpecChange {
  readonly id: string;
  readonly kind: "new" | "changed" | "deleted";
  readonly fields: readonly FieldChange[];
  /** Describes a new item that is not a service, such as a job. */
  readonly summary?: string;
}

interface InfoResponse extends NamespacesInfo {
  readonly supportsStrict?: boolean;
  readonly marathon_config: {
    readonly features?: readonly string[] | null;
    readonly mesos_role?: string | null;
    readonly default_network_name?: string | null;
  };
}

export interface CurrentDefinitions {
  readonly desired: DesiredState;
  readonly settings: DefinitionSettings;
  /** Release 0.16 ignores `strict`, and always prunes. */
  readonly supportsStrict?: boolean;
}

export async function fetchCurrentDefinitions(client: ServicesClient): Promise<CurrentDefinitions> {
  const [info, groups] = await Promise.all([
    client.get<InfoResponse>("/v2/info"),
    client.get<unknown>("/v2/groups"),
  ]);
  const desired = parseGroupTree(groups);
  if (!desired.ok)
    throw new Error(`invalid response from the services API: ${formatValidationError(desired.error.body)}`);
  const { default_network_name: network, features, mesos_role: role } = info.marathon_config;
  const settings = {
    ...defaultSettings,
    namespaces: parseNamespaces(info),
    mesosRole: role ?? defaultSettings.mesosRole,
    features: new Set((features ?? []) as readonly Feature[]),
    ...(network ? { defaultNetworkName: network } : {}),
  };
  return { settings, desired: desired.value, supportsStrict: info.supportsStrict === true };
}

/** @throws MultiError with all validation errors */
export function previewChanges(
  items: readonly DefinitionItem[],
  current: CurrentDefinitions,
  removals: Removals = {},
): Preview & {
  /** The desired state that the items would leave. */
  readonly after: DesiredState;
} {
  const { after, ignored } = applyLocally(items, current, removals);
  return { changes: diffSpecs(current.desired, after), ignored, after };
}

/** The services in `state` that the items' groups would delete with `prune`. */
export function prunableIds(
  items: readonly DefinitionItem[],
  state: DesiredState,
  settings: DefinitionSettings,
): readonly string[] {
  const ids = items.flatMap((item) => {
    if (item.kind !== "group") return [];
    const edit = toEdit(item, settings, true);
    const next = edit.ok ? edit.value.change(state, PREVIEW_VERSION) : edit;
    return next.ok ? [...state.specs.keys()].filter((id) => !next.value.specs.has(id)) : [];
  });
  return [...new Set(ids)].sort();
}

/**
 * For a dry run. Only the masters know the other namespaces' ports and host names.
 * @throws Error if a volume, a port or a host name is taken
 */
export async function checkClaims(
  client: ServicesClient,
  before: DesiredState,
  after: DesiredState,
): Promise<void> {
  const state = { versions: new Map(), deployments: new Map() };
  const checked = checkWriters(before, { ok: true, value: after }, { state, namespaces: NO_NAMESPACES });
  if (!checked.ok) throw new Error(formatValidationError(checked.error.body));
  const claims = addedClaims(before, after);
  if (claims.length === 0) return;
  // A viewer may not use the route.
  const response = await client.send("POST", "/v2/discovery/claims", claims).catch(() => undefined);
  if (response?.refusal !== undefined) throw new Error(response.refusal);
}

const PREVIEW_VERSION = new Date(0).toISOString();

function applyLocally(
  items: readonly DefinitionItem[],
  { settings, desired }: CurrentDefinitions,
  { prune = false, dropVolumes }: Removals,
) {
  const problems: string[] = [];
  const ignored: Preview["ignored"][number][] = [];
  const refused: (readonly RunSpec[])[] = [];
  let after = desired;
  for (const item of items) {
    const edit = strictEdit(toEdit(item, settings, prune), { dropVolumes });
    const edited = edit.ok ? checkVolumesUnchanged(after, edit.value.change(after, PREVIEW_VERSION)) : edit;
    const changed = checkRoutes(
      after,
      checkNamespaceRules(after, edited, settings.namespaces),
      settings.namespaces,
    );
    if (edit.ok)
      pushAll(
        ignored,
        toFieldWarnings(edit.value.ignoredFields).map((each) => ({ ...each, place: item.place })),
      );
    if (changed.ok) pushAll(ignored, ignoredLabels(after, changed.value));
    else if (edited.ok) refused.push(launchedBy(after, edited.value, []));
    if (changed.ok) after = changed.value;
    else problems.push(formatValidationErrors(item, changed.error));
  }
  if (refused.length > 1) pushAll(problems, commonGrantsOf(refused.flat(), settings.namespaces));
  if (problems.length > 0) throw new MultiError(problems);
  return { after, ignored };
}

/** The labels that a namespace refuses are errors, and have already been reported. */
function ignoredLabels(before: DesiredState, after: DesiredState): Preview["ignored"] {
  return [...changedKeys(before.specs, after.specs)].flatMap((id) => {
    const [old, spec] = [before.specs.get(id), after.specs.get(id)];
    const errors = spec === undefined || spec === old ? [] : labelWarnings(spec, old, NO_NAMESPACES);
    return errors.map(({ label, message }) => ({ place: id, path: `label ${label}`, reason: message }));
  });
}

function formatValidationErrors({ place }: DefinitionItem, { body }: Rejection): string {
  return place === "--name"
    ? formatValidationError(body, flagOfField)
    : `${place}: ${formatValidationError(body)}`;
}

const noHistory = { spec: () => undefined, desiredState: () => undefined };

function toEdit(
  { body, kind }: DefinitionItem,
  settings: DefinitionSettings,
  prune: boolean,
): Result<Edit, Rejection> {
  const id = typeof body.id === "string" ? body.id : "";
  if (kind === "group") return changeGroup("/", body, noHistory, settings, { prune });
  if (kind === "pod") return changePod(id, body, { force: true }, settings);
  return changeApp(id, body, { partial: false, create: true, force: true }, noHistory, settings);
}

export function diffSpecs(before: DesiredState, after: DesiredState): readonly SpecChange[] {
  const ids = [...new Set([...before.specs.keys(), ...after.specs.keys()])].sort();
  return ids.flatMap((id): readonly SpecChange[] => {
    const [old, next] = [before.specs.get(id), after.specs.get(id)];
    if (next === undefined) return [{ id, kind: "deleted", fields: [] }];
    const fields = diffFields(comparableFields(old, old), comparableFields(next, old), summarizeConfig);
    if (fields.length === 0) return [];
    return [{ id, kind: old === undefined ? "new" : "changed", fields }];
  });
}

/** Omits the fields that change with every version. Assigned service ports carry over between versions. */
function comparableFields(spec: RunSpec | undefined, old: RunSpec | undefined): unknown {
  if (spec === undefined) return {};
  const { definition } = old === undefined ? spec : new ServicePorts().assign(spec, old);
  const { id: _id, version: _version, ...rest } = definition;
  if (!("versionInfo" in rest)) return rest;
  const { versionInfo: _info, ...app } = rest;
  return app;
}

/** Lists each changed field. New items get a one-line summary. */
export function previewLines({ changes, ignored }: Preview): readonly string[] {
  const lines = changes.flatMap(({ fields, id, kind, summary }) => {
    if (kind === "deleted") return [`- ${id} will be deleted`];
    if (kind === "new") return [`+ ${id} will be created: ${summary ?? summarize(fields)}`];
    return [`~ ${id} will be updated`, ...fields.map((each) => `    ${formatFieldChange(each)}`)];
  });
  return [...(lines.length === 0 ? ["no changes"] : lines), ...ignored.map(formatIgnored)];
}

export function formatIgnored({ path, place, reason }: Preview["ignored"][number]): string {
  return `! ${place}: ${path} ${reason}`;
}

function summarize(fields: readonly FieldChange[]): string {
  const newValue = (name: string) => fields.find(({ field }) => field === name)?.after;
  const scaling = newValue("scaling");
  const instances = newValue("instances") ?? (isObject(scaling) ? scaling.instances : undefined);
  const container = newValue("container");
  const docker = isObject(container) ? container.docker : undefined;
  const image = isObject(docker) ? docker.image : undefined;
  const workload = image ?? newValue("cmd") ?? newValue("args");
  const count = instances === 1 ? "1 instance" : `${instances} instances`;
  return workload === undefined ? count : `${count} of ${formatFieldValue(workload)}`;
}
