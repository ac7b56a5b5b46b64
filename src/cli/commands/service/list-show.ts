// `tepui service ls` and `tepui service show`.

import type { Command } from "commander";
import type { DiagnosisReport } from "../../../explain/causes/format.ts";
import { displayLabel } from "../../../explain/causes/label.ts";
import { isPrimary } from "../../../explain/causes/model.ts";
import { isCanary } from "../../../frameworks/services/canary-status.ts";
import { hasEveryAgentLabel } from "../../../frameworks/services/core/settings/labels.ts";
import type { App, Pod } from "../../../frameworks/services/definitions/types.ts";
import { absolutePath, aliasesOf } from "../../../frameworks/shared/definitions/paths.ts";
import { configLines } from "../../../host/definitions/config-summary.ts";
import type { AppView, PodStatusView, PodView, TaskView } from "../../../host/definitions/service-types.ts";
import { formatAddress } from "../../../kernel/address.ts";
import { createServicesClient, type ServicesClient } from "../../client/services.ts";
import { jsonSetting, type ServiceFlags, serviceSettings } from "../../flags/client-settings.ts";
import { isInScope } from "../../flags/namespace-scope.ts";
import { withSettings } from "../../flags/settings.ts";
import { table, truncateCell } from "../../output/table.ts";
import { type Line, print, printJson } from "../../output/terminal.ts";
import { watchSetting, withWatch } from "../../output/watch.ts";
import { fetchDiagnoses, linesWithStderr } from "../explain/diagnosis.ts";
import { failureLine, fetchOutcomes } from "./following/outcomes.ts";
import { memberLines } from "./members.ts";
import { fetchVirtualAddresses, virtualAddressLines } from "./network.ts";
import { serviceNotFound } from "./not-found.ts";
import { isHealthy, undefinedIfNotFound } from "./progress.ts";

export function addListAndShow(parent: Command): void {
  withSettings(parent.command("ls"), [watchSetting, ...serviceSettings, jsonSetting])
    .description("list services and their instance counts")
    .argument("[filter]", "show only services whose name contains this text")
    .action(withWatch(list));
  withSettings(parent.command("show"), [watchSetting, ...serviceSettings, jsonSetting])
    .description("show a service's instances, its versions, and why any instances are not running")
    .argument("<name>", "service name, such as shop/web")
    .action(withWatch(show));
}

async function list(filter: string | undefined, flags: ServiceFlags): Promise<void> {
  const client = await createServicesClient(flags);
  const [{ apps }, pods, all] = await Promise.all([
    client.get<{ readonly apps: readonly AppView[] }>("/v2/apps"),
    client.get<readonly PodStatusView[]>("/v2/pods/::status"),
    fetchDiagnoses(flags.master),
  ]);
  const matches = ({ id }: { readonly id: string }) =>
    isInScope(id, flags) &&
    (filter === undefined || [id, ...aliasesOf(id)].some((name) => name.includes(filter.toLowerCase())));
  const matching = { apps: apps.filter(matches), pods: pods.filter(matches) };
  const diagnoses = all.filter(({ name }) => matches({ id: name }));
  if (flags.json === true) printJson({ ...matching, diagnoses });
  else if (matching.apps.length + matching.pods.length > 0)
    print(servicesTable(matching.apps, matching.pods, diagnoses));
  else
    print(filter === undefined ? "No services. Start one with tepui service run." : "No matching services.");
}

export function servicesTable(
  apps: readonly AppView[],
  pods: readonly PodStatusView[],
  diagnoses: readonly DiagnosisReport[] = [],
): readonly Line[] {
  const byName = new Map(diagnoses.map((each) => [each.name, each]));
  const rows = [
    ...apps.map((app) => appRow(app, byName.get(app.id))),
    ...pods.map((pod) => podRow(pod, byName.get(pod.id))),
  ];
  return table(
    ["NAME", "RUNNING", "HEALTHY", "IMAGE/COMMAND", "UPDATED", "STATUS"],
    rows.sort(([a = ""], [b = ""]) => a.localeCompare(b)),
  );
}

function appRow(app: AppView, diagnosis: DiagnosisReport | undefined): readonly string[] {
  const { deployments = [], healthChecks = [], tasksHealthy = 0, tasksRunning = 0 } = app;
  const target = formatTarget(app.instances, app.labels);
  const lost = lostTasks(diagnosis).size;
  return [
    app.id,
    `${lost === 0 ? tasksRunning : diagnosis?.running}${target}`,
    healthChecks.length === 0 && tasksHealthy === 0
      ? ""
      : `${lost === 0 ? tasksHealthy : Math.min(tasksHealthy, diagnosis?.running ?? 0)}${target}`,
    formatAppCommand(app),
    app.version,
    formatStatus(diagnosis) || (deployments.length === 0 ? "" : "deploying"),
  ];
}

function formatStatus(diagnosis: DiagnosisReport | undefined): string {
  const causes = diagnosis?.causes.filter(isPrimary) ?? [];
  // Beside an absent agent, the volume's own cause only adds the remedies.
  const isAbsent = causes.some(({ kind }) => kind === "volume-agent-absent");
  const labels = causes.filter(({ kind }) => !isAbsent || kind !== "named-volume").map(displayLabel);
  if (diagnosis?.canaries?.isPaused === true) labels.push("awaiting promotion");
  return [...new Set(labels)].join(", ");
}

/** Tasks on absent agents, which the scheduler may still report as running and healthy. */
function lostTasks(diagnosis: DiagnosisReport | undefined): ReadonlySet<string> {
  return new Set(diagnosis?.causes.flatMap((cause) => ("taskIds" in cause ? cause.taskIds : [])));
}

/** A service that runs on every agent has no fixed instance count. */
function formatTarget(instances: number, labels: Readonly<Record<string, string>> = {}): string {
  return hasEveryAgentLabel(labels) ? "" : `/${instances}`;
}

function formatAppCommand({ args = [], cmd, container }: AppView): string {
  return truncateCell(container?.docker?.image ?? cmd ?? args.join(" "));
}

function podRow(
  { id, instances = [], spec }: PodStatusView,
  diagnosis: DiagnosisReport | undefined,
): readonly string[] {
  const stable = instances.filter(({ status }) => status === "STABLE").length;
  return [
    id,
    `${Math.min(stable, diagnosis?.running ?? stable)}${formatTarget(spec.scaling.instances, spec.labels)}`,
    "",
    formatPodImages(spec),
    spec.version,
    formatStatus(diagnosis),
  ];
}

function formatPodImages({ containers }: PodView): string {
  const images = containers.flatMap(({ image }) => image?.id ?? []);
  return images.length === 0 ? `pod of ${containers.length}` : images.join(", ");
}

async function show(name: string, flags: ServiceFlags): Promise<void> {
  const client = await createServicesClient(flags);
  const id = absolutePath(name);
  const app = await undefinedIfNotFound(
    client.get<{ readonly app: AppView }>(`/v2/apps${id}?embed=app.imageDigests`),
  );
  if (app !== undefined) return await showApp(client, app.app, flags);
  const pod = await undefinedIfNotFound(client.get<PodStatusView>(`/v2/pods${id}::status`));
  if (pod === undefined) throw await serviceNotFound(client, id);
  const [diagnosis] = await fetchDiagnoses(flags.master, { search: id });
  const virtualAddresses = await fetchVirtualAddresses(pod.spec as Pod, flags);
  if (flags.json === true) return printJson({ ...pod, diagnosis, virtualAddresses });
  const lost = [...lostTasks(diagnosis)];
  const rows = (pod.instances ?? []).map((each) => [
    each.id,
    each.agentHostname ?? "",
    lost.some((taskId) => taskId.startsWith(`${each.id}.`)) ? "unreachable" : each.status.toLowerCase(),
    each.statusSince,
  ]);
  print([
    ...servicesTable([], [pod], diagnosis && [diagnosis]),
    ...(await causeLines(diagnosis, flags)),
    ...virtualAddressLines(virtualAddresses),
    "",
    ...instanceTable("HOST", rows, diagnosis),
    ...digestLines(pod.imageDigests),
    ...configLines([pod.spec, ...pod.spec.containers].flatMap(({ configs }) => configs ?? [])),
  ]);
}

async function showApp(client: ServicesClient, app: AppView, flags: ServiceFlags): Promise<void> {
  const [diagnosis] = await fetchDiagnoses(flags.master, { search: app.id });
  const virtualAddresses = await fetchVirtualAddresses(app as App, flags);
  if (flags.json === true) return printJson({ ...app, diagnosis, virtualAddresses });
  const { versions } = await client.get<{ readonly versions: readonly string[] }>(
    `/v2/apps${app.id}/versions`,
  );
  const older = versions
    .filter((version) => version < app.version)
    .sort()
    .reverse();
  const lost = lostTasks(diagnosis);
  const hasOwnAddress = (app as App).networks?.some(({ name }) => name !== undefined) === true;
  const rows = (app.tasks ?? []).map((task) =>
    taskRow(
      lost.has(task.id) ? { ...task, state: "TASK_UNREACHABLE", healthCheckResults: [] } : task,
      hasOwnAddress,
    ),
  );
  print([
    ...servicesTable([app], [], diagnosis && [diagnosis]),
    ...(await causeLines(diagnosis, flags)),
    ...(await failureLines(client, app.id, versions.toSorted().at(-1))),
    ...(await labelErrorLines(client, app)),
    ...virtualAddressLines(virtualAddresses),
    ...(await memberLines(client, app)),
    ...(rows.length === 0 ? [] : ["", ...instanceTable("ADDRESS", rows, diagnosis, versionsInUpdate(app))]),
    ...digestLines(app.imageDigests),
    ...configLines(app.configs),
    ...(older.length === 0 ? [] : ["", `older versions: ${older.slice(0, VERSIONS_LISTED_MAX).join(", ")}`]),
  ]);
}

/** After a rollback, the newest version is not the desired one. */
async function failureLines(
  client: ServicesClient,
  service: string,
  version = "",
): Promise<readonly string[]> {
  const [outcome] = await fetchOutcomes(client, { deploymentId: "", version, service });
  const line = outcome && failureLine(outcome);
  return line === undefined ? [] : ["", `version ${version}: ${line}`];
}

function instanceTable(
  place: string,
  rows: readonly (readonly string[])[],
  diagnosis: DiagnosisReport | undefined,
  versions: readonly string[] = [],
): readonly Line[] {
  const [header, canaries] = [["INSTANCE", place, "STATE", "SINCE"], diagnosis?.canaries];
  const labels =
    canaries === undefined
      ? versions
      : rows.map(([id = ""]) => (isCanary(canaries, id) ? "canary" : "stable"));
  if (labels.length === 0) return table(header, rows);
  return table(
    [...header, "VERSION"],
    rows.map((row, at) => [...row, labels[at] ?? ""]),
  );
}

/** One for each task, or none if all tasks have the current configuration. */
function versionsInUpdate({ tasks = [], versionInfo }: AppView): readonly string[] {
  const versions = tasks.map(({ version }) =>
    version !== undefined && version < (versionInfo?.lastConfigChangeAt ?? "") ? "old" : "new",
  );
  return versions.includes("old") ? versions : [];
}

function digestLines(digests: AppView["imageDigests"]): readonly Line[] {
  return digests === undefined ? [] : ["", ...table(["IMAGE", "DIGEST"], Object.entries(digests))];
}

/** The rest of the output does not depend on this request. */
async function labelErrorLines(
  client: ServicesClient,
  { id, labels = {} }: AppView,
): Promise<readonly string[]> {
  if (Object.keys(labels).length === 0) return [];
  const { errors } = await client
    .get(`/v2/discovery/errors?${new URLSearchParams({ id })}`)
    .catch(() => ({ errors: [] }));
  return errors.length === 0 ? [] : ["", ...errors.map(({ label, message }) => `label ${label} ${message}`)];
}

async function causeLines(
  diagnosis: DiagnosisReport | undefined,
  { master }: ServiceFlags,
): Promise<readonly string[]> {
  if (diagnosis === undefined)
    return [
      "",
      "no diagnosis available: it requires up-to-date masters and permission to read the cluster's history",
    ];
  const isQuiet =
    diagnosis.causes.length === 0 &&
    (diagnosis.canaries ??
      diagnosis.autoscaling ??
      diagnosis.skips ??
      diagnosis.notSpread ??
      diagnosis.olderSecrets) === undefined;
  return isQuiet ? [] : ["", ...(await linesWithStderr(diagnosis, master))];
}

const VERSIONS_LISTED_MAX = 5;

function taskRow(task: TaskView, hasOwnAddress: boolean): readonly string[] {
  const { host = "", id, ports, startedAt = "", state } = task;
  const health = isHealthy(task);
  const published = ports.length === 0 ? host : ports.map((port) => formatAddress({ host, port })).join(", ");
  const own = hasOwnAddress ? task.ipAddresses?.[0]?.ipAddress : undefined;
  const addresses = own === undefined ? published : `${published} (${own})`;
  const healthSuffix = health === undefined ? "" : health ? ", healthy" : ", unhealthy";
  return [id, addresses, `${state.replace(/^TASK_/, "").toLowerCase()}${healthSuffix}`, startedAt];
}
