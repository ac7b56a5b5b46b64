import { tryDecode } from "../../frameworks/runtime/records/codec.ts";
import { VERSIONS_MAX } from "../../frameworks/services/core/limits.ts";
import type { Instance } from "../../frameworks/services/model.ts";
import { SERVICES_RECORDS } from "../../frameworks/services/store/records.ts";
import { isDeepEqual } from "../../kernel/deep-equal.ts";
import { asId } from "../../kernel/ids.ts";
import { formatCount } from "../../kernel/text/format-count.ts";
import { nameOfAgent } from "../../state/lookups.ts";
import { definitionChange } from "./definition-change.ts";
import { failureMarks, unhealthyMark } from "./failure-marks.ts";
import type { MarkContent, WorkloadChange } from "./model.ts";
import { releaseMarks } from "./release-marks.ts";
import { skipMarks } from "./skip-marks.ts";
import type { KeyChange, StoreChange } from "./store-change.ts";
import { atPath } from "./subjects.ts";

interface Definition {
  readonly instances?: number;
  readonly scaling?: { readonly instances: number };
  readonly container?: { readonly docker?: { readonly image?: string } };
  readonly [field: string]: unknown;
}

export function serviceMarks(change: StoreChange): readonly MarkContent[] {
  let specKeys: readonly string[] | undefined;
  const versionName = (id: string, version: string): string => {
    specKeys ??= change.keys("spec/");
    const own = specKeys.filter((key) => key.startsWith(`spec/${id}@`));
    // Once the oldest versions are pruned, a position no longer identifies a version.
    if (own.length >= VERSIONS_MAX) return "new version";
    const earlier = own.filter((key) => key < `spec/${id}@${version}`).sort();
    // The versions of a deleted service with the same name do not count.
    const isDeleted = (key: string) => change.after(key)?.includes('"deletedAt":"') === true;
    return `v${earlier.length - earlier.findLastIndex(isDeleted)}`;
  };
  const versions = change.changes("wanted/");
  const authors = authorsByVersion(change, versions);
  const instances = {
    changes: change.changes("instance/"),
    before: (id: string) => change.before(`instance/${id}`),
  };
  return [
    ...versions.map((each) => ({ ...versionMark(change, each, versionName), by: authors.get(each.after) })),
    ...change.changes("autoscaler/").flatMap((each) => autoscalingMark(each) ?? []),
    ...failureMarks(change, change.changes("failure/"), instances),
    ...skipMarks(change.changes("skips/"), SERVICES_RECORDS.skips, (id) => atPath("service", id)),
    ...instances.changes.flatMap(
      (each) => replacementMark(change, each) ?? unhealthyMark(change, each) ?? [],
    ),
    ...change.changes("deployment/").flatMap((each) => completionMarks(change, each)),
    ...change.changes("deployment/").flatMap(canaryMarks),
    ...change.changes("release/").flatMap(releaseMarks),
  ];
}

/** A request lists only its first paths, but all services that it changes get the same version. */
function authorsByVersion(change: StoreChange, versions: readonly KeyChange[]) {
  const authors = new Map<string | undefined, string>();
  for (const { id, after } of versions) {
    const request = change.request(id);
    if (request !== undefined && after !== undefined) authors.set(after, request.principal);
  }
  return authors;
}

function versionMark(
  change: StoreChange,
  { id, before, after }: KeyChange,
  versionName: (id: string, version: string) => string,
): MarkContent {
  const mark = (action: string, what: WorkloadChange, detail?: string): MarkContent => ({
    ...atPath("service", id),
    kind: "deployment",
    severity: "neutral",
    action,
    detail,
    change: what,
  });
  const [oldVersion, version] = [
    tryDecode(SERVICES_RECORDS.wanted, before),
    tryDecode(SERVICES_RECORDS.wanted, after),
  ];
  if (version === undefined) return mark("deleted", { kind: "deletion" });
  const definitionOf = (text: string | undefined): Definition | undefined => {
    const spec = tryDecode(SERVICES_RECORDS.spec, text);
    return spec && { ...spec.definition };
  };
  const next = definitionOf(change.after(`spec/${id}@${version}`));
  if (oldVersion === undefined) return mark("created", { kind: "definition" }, next && summaryOf(next));
  const old = definitionOf(change.before(`spec/${id}@${oldVersion}`));
  const fields = old && next && changedFields(old, next);
  const detail = old && next && fields?.map((field) => fieldText(field, old, next)).join(", ");
  if (version < oldVersion) {
    const left = tryDecode(SERVICES_RECORDS.spec, change.after(`spec/${id}@${oldVersion}`));
    const cause = left?.lastDeployment?.outcome === "failed" ? " after a failed release step" : "";
    return mark(`rolled back to ${versionName(id, version)}${cause}`, definitionChange(old, next), detail);
  }
  if (fields?.length === 0) return mark("restarted", { kind: "operation" });
  if (old && next && fields?.every((field) => field === "instances" || field === "scaling"))
    return mark(`scaled from ${instancesOf(old)} to ${instancesOf(next)}`, { kind: "operation" });
  if (
    fields?.includes("autoscaling") &&
    fields.every((field) => /^(autoscaling|instances|scaling)$/.test(field))
  )
    return mark(
      next?.autoscaling === undefined ? "autoscaling turned off" : "autoscaling set",
      definitionChange(old, next),
    );
  return mark(`${versionName(id, version)} deployed`, definitionChange(old, next), detail);
}

function autoscalingMark({ id, before, after }: KeyChange): MarkContent | null {
  const [old, next] = [before, after].map((text) =>
    tryDecode(SERVICES_RECORDS.autoscaler, text)?.decisions.at(-1),
  );
  if (next === undefined || isDeepEqual(old, next)) return null;
  const action = `autoscaled from ${next.from} to ${next.to}`;
  return {
    ...atPath("service", id),
    kind: "deployment",
    severity: "neutral",
    action,
    detail: next.reason,
    change: { kind: "operation" },
  };
}

function instancesOf({ instances, scaling }: Definition): number {
  return instances ?? scaling?.instances ?? 0;
}

function summaryOf(definition: Definition): string {
  const image = definition.container?.docker?.image;
  return `${formatCount(instancesOf(definition), "instance")}${image === undefined ? "" : ` of ${image}`}`;
}

export function changedFields(old: object, next: object): readonly string[] {
  const [before, after] = [new Map(Object.entries(old)), new Map(Object.entries(next))];
  return [...new Set([...before.keys(), ...after.keys()])].filter(
    (name) => name !== "version" && name !== "versionInfo" && !isDeepEqual(before.get(name), after.get(name)),
  );
}

/** Shows only numbers and images, because other values can be confidential. */
function fieldText(field: string, old: Definition, next: Definition): string {
  const [oldImage, image] = [old.container?.docker?.image, next.container?.docker?.image];
  if (field === "container" && oldImage !== image) return `image ${oldImage ?? "none"} → ${image ?? "none"}`;
  const isNumber = typeof old[field] === "number" && typeof next[field] === "number";
  return isNumber ? `${field} ${old[field]} → ${next[field]}` : `${field} changed`;
}

/** The scheduler has stopped counting the instance. Its replacement may find no room. */
function replacementMark(change: StoreChange, { before, after }: KeyChange): MarkContent | null {
  // This avoids parsing the instances of reachable agents, which are nearly all.
  const [, agentId = ""] = /"agentId":"([^"]+)"/.exec(before ?? "") ?? [];
  if (change.state.agents.get(asId(agentId))?.connection.kind !== "unreachable") return null;
  const [old, next] = [
    tryDecode(SERVICES_RECORDS.instance, before),
    tryDecode(SERVICES_RECORDS.instance, after),
  ];
  const isCounted = (instance: Instance | undefined): boolean =>
    instance?.goal === "Running" &&
    instance.condition !== "UnreachableInactive" &&
    instance.place?.agentId === agentId;
  if (old === undefined || !isCounted(old) || isCounted(next)) return null;
  const key = `wanted/${old.specId}`;
  if (change.after(key) === undefined || change.after(key) !== change.before(key)) return null;
  const host = nameOfAgent(change.state, agentId);
  return {
    ...atPath("service", old.specId),
    kind: "agent",
    severity: "neutral",
    action: `task on ${host} marked for replacement`,
    names: [agentId, ...Object.values(old.tasks).map((task) => task.id)],
    outage: { agentId, effect: "replaced" },
  };
}

/** A service that the same write changes has a mark for that. Without a recorded outcome, only the end is known. */
function completionMarks(change: StoreChange, { before, after }: KeyChange): readonly MarkContent[] {
  const deployment = after === undefined ? tryDecode(SERVICES_RECORDS.deployment, before) : undefined;
  const actions = deployment?.steps.flat().filter(({ action }) => !action.startsWith("Stop")) ?? [];
  const isUnchanged = (id: string): boolean =>
    change.after(`wanted/${id}`) !== undefined &&
    change.after(`wanted/${id}`) === change.before(`wanted/${id}`) &&
    change.request(id) === undefined;
  return [...new Set(actions.map(({ specId }) => specId))].filter(isUnchanged).map((id) => {
    const spec = tryDecode(SERVICES_RECORDS.spec, change.after(`spec/${id}@${deployment?.after[id]}`));
    const outcome = spec?.lastDeployment?.id === deployment?.id ? spec?.lastDeployment?.outcome : undefined;
    return {
      ...atPath("service", id),
      kind: "deployment",
      severity: outcome === "finished" ? "success" : "neutral",
      action: `deployment ${outcome ?? "ended"}`,
    };
  });
}

function canaryMarks({ before, after }: KeyChange): readonly MarkContent[] {
  if (after === undefined || before?.includes('"canaries"') !== true) return [];
  const [old, next] = [before, after].map((text) => tryDecode(SERVICES_RECORDS.deployment, text));
  if (old?.canaries === undefined || next?.canaries === undefined) return [];
  return Object.entries(old.canaries).flatMap(([id, { healthySince }]): readonly MarkContent[] => {
    // Another deployment has taken the service over.
    if (next.after[id] === undefined) return [];
    const mark = { ...atPath("service", id), kind: "deployment" } as const;
    const own = next.canaries?.[id];
    if (own === undefined)
      return [{ ...mark, severity: "neutral", action: "canaries promoted", change: { kind: "operation" } }];
    if (own.healthySince === healthySince) return [];
    return own.healthySince === undefined
      ? [{ ...mark, severity: "warning", action: "canaries no longer healthy" }]
      : [{ ...mark, severity: "success", action: "paused with healthy canaries" }];
  });
}
