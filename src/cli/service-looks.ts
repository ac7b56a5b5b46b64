// `tepui service ls` and `tepui service show`.
import type { Command } from "commander";
import type { DiagnosisReport } from "../frameworks/diagnosis/text.ts";
import { saysEveryAgent } from "../frameworks/services/core/spec.ts";
import { absolutePath } from "../frameworks/services/definitions/index.ts";
import { addressText } from "../kernel/address.ts";
import { NotFoundError, type ServicesClient, servicesClient } from "./client/services.ts";
import { jsonSetting, type ServiceFlags, serviceSettings } from "./client/settings.ts";
import { fetchDiagnoses, linesWithStderr } from "./diagnosis.ts";
import { isHealthy, orNothing } from "./service-progress.ts";
import type { AppShown, PodShown, PodStatusShown, TaskShown } from "./service-shapes.ts";
import { withSettings } from "./settings.ts";
import { shortened, table } from "./table.ts";
import { type Line, print, printJson } from "./terminal.ts";
import { watched, watchSetting } from "./watch.ts";

export function addLooks(parent: Command): void {
  withSettings(
    parent
      .command("ls")
      .description("list services and their instance counts")
      .argument("[filter]", "show only services whose name contains this text")
      .action(watched(list)),
    [watchSetting, ...serviceSettings, jsonSetting],
  );
  withSettings(
    parent
      .command("show")
      .description("show a service's instances, its versions, and why any instances are not running")
      .argument("<name>", "service name, such as shop/web")
      .action(watched(show)),
    [watchSetting, ...serviceSettings, jsonSetting],
  );
}

async function list(word: string | undefined, flags: ServiceFlags): Promise<void> {
  const client = await servicesClient(flags);
  const [{ apps }, pods, all] = await Promise.all([
    client.get<{ readonly apps: readonly AppShown[] }>("/v2/apps"),
    client.get<readonly PodStatusShown[]>("/v2/pods/::status"),
    fetchDiagnoses(flags.master),
  ]);
  const isMeant = ({ id }: { readonly id: string }) => word === undefined || id.includes(word.toLowerCase());
  const shown = { apps: apps.filter(isMeant), pods: pods.filter(isMeant) };
  const diagnoses = all.filter(({ name }) => isMeant({ id: name }));
  if (flags.json === true) printJson({ ...shown, diagnoses });
  else if (shown.apps.length + shown.pods.length > 0) print(servicesTable(shown.apps, shown.pods, diagnoses));
  else print(word === undefined ? "No services. Start one with tepui service run." : "No matching services.");
}

export function servicesTable(
  apps: readonly AppShown[],
  pods: readonly PodStatusShown[],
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

function appRow(app: AppShown, diagnosis: DiagnosisReport | undefined): readonly string[] {
  const { deployments = [], healthChecks = [], tasksHealthy = 0, tasksRunning = 0 } = app;
  const of = ofAll(app.instances, app.labels);
  const lost = lostTasks(diagnosis).size;
  return [
    app.id,
    `${lost === 0 ? tasksRunning : diagnosis?.running}${of}`,
    healthChecks.length === 0
      ? ""
      : `${lost === 0 ? tasksHealthy : Math.min(tasksHealthy, diagnosis?.running ?? 0)}${of}`,
    whatRuns(app),
    app.version,
    statusOf(diagnosis) || (deployments.length === 0 ? "" : "deploying"),
  ];
}

function statusOf(diagnosis: DiagnosisReport | undefined): string {
  return diagnosis?.causes.map(({ label }) => label).join(", ") ?? "";
}

/** Tasks on absent agents, which the scheduler may still report as running and healthy. */
function lostTasks(diagnosis: DiagnosisReport | undefined): ReadonlySet<string> {
  return new Set(diagnosis?.causes.flatMap((cause) => ("taskIds" in cause ? cause.taskIds : [])));
}

/** A service that runs on every agent has no fixed instance count. */
function ofAll(instances: number, labels: Readonly<Record<string, string>> = {}): string {
  return saysEveryAgent(labels) ? "" : `/${instances}`;
}

function whatRuns({ args = [], cmd, container }: AppShown): string {
  return shortened(container?.docker?.image ?? cmd ?? args.join(" "));
}

function podRow(
  { id, instances = [], spec }: PodStatusShown,
  diagnosis: DiagnosisReport | undefined,
): readonly string[] {
  const stable = instances.filter(({ status }) => status === "STABLE").length;
  return [
    id,
    `${Math.min(stable, diagnosis?.running ?? stable)}${ofAll(spec.scaling.instances, spec.labels)}`,
    "",
    whatPodRuns(spec),
    spec.version,
    statusOf(diagnosis),
  ];
}

function whatPodRuns({ containers }: PodShown): string {
  const images = containers.flatMap(({ image }) => image?.id ?? []);
  return images.length === 0 ? `pod of ${containers.length}` : images.join(", ");
}

async function show(name: string, flags: ServiceFlags): Promise<void> {
  const client = await servicesClient(flags);
  const id = absolutePath(name);
  const app = await orNothing(client.get<{ readonly app: AppShown }>(`/v2/apps${id}`));
  if (app !== undefined) return await showApp(client, app.app, flags);
  const pod = await orNothing(client.get<PodStatusShown>(`/v2/pods${id}::status`));
  if (pod === undefined) throw new NotFoundError(`service ${id} not found; see tepui service ls`);
  const [diagnosis] = await fetchDiagnoses(flags.master, { search: id });
  if (flags.json === true) return printJson({ ...pod, diagnosis });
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
    "",
    ...table(["INSTANCE", "HOST", "STATE", "SINCE"], rows),
  ]);
}

async function showApp(client: ServicesClient, app: AppShown, flags: ServiceFlags): Promise<void> {
  const [diagnosis] = await fetchDiagnoses(flags.master, { search: app.id });
  if (flags.json === true) return printJson({ ...app, diagnosis });
  const { versions } = await client.get<{ readonly versions: readonly string[] }>(
    `/v2/apps${app.id}/versions`,
  );
  const older = versions
    .filter((version) => version < app.version)
    .sort()
    .reverse();
  const lost = lostTasks(diagnosis);
  const rows = (app.tasks ?? []).map((task) =>
    taskRow(lost.has(task.id) ? { ...task, state: "TASK_UNREACHABLE", healthCheckResults: [] } : task),
  );
  print([
    ...servicesTable([app], [], diagnosis && [diagnosis]),
    ...(await causeLines(diagnosis, flags)),
    ...(rows.length === 0 ? [] : ["", ...table(["INSTANCE", "ADDRESS", "STATE", "SINCE"], rows)]),
    ...(older.length === 0 ? [] : ["", `older versions: ${older.slice(0, VERSIONS_SHOWN_MAX).join(", ")}`]),
  ]);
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
  return diagnosis.causes.length === 0 ? [] : ["", ...(await linesWithStderr(diagnosis, master))];
}

const VERSIONS_SHOWN_MAX = 5;

function taskRow(task: TaskShown): readonly string[] {
  const { host, id, ports, startedAt = "", state } = task;
  const health = isHealthy(task);
  const places = ports.length === 0 ? host : ports.map((port) => addressText({ host, port })).join(", ");
  const words = health === undefined ? "" : health ? ", healthy" : ", unhealthy";
  return [id, places, `${state.replace(/^TASK_/, "").toLowerCase()}${words}`, startedAt];
}
