// `tepui why`: explains why a framework gets no offers or why a task is pending. It can also explain any past log
// position, because the allocator is deterministic.

import { Command } from "commander";
import { type DiagnosisReport, reportLines } from "../../../explain/causes/format.ts";
import { pendingReason } from "../../../explain/cluster/pending-reason.ts";
import type { Readable, WhyReport } from "../../../explain/cluster/why.ts";
import { formatWhyReport } from "../../../explain/cluster/why-report.ts";
import { type Orphan, orphanLines } from "../../../explain/workloads/orphans.ts";
import {
  BUILT_IN_FRAMEWORKS,
  formatResourceRequest,
  type PendingWorkload,
  type QueuePage,
} from "../../../host/format/pending-workloads.ts";
import {
  lastChangeFields,
  lastChangeLines,
  regressionLines,
  withLastChange,
} from "../../../host/format/timeline-lines.ts";
import { isBuiltIn } from "../../../kernel/built-in/frameworks.ts";
import { jobIdIn } from "../../../kernel/built-in/task-ids.ts";
import { isTerminal } from "../../../state/statuses.ts";
import { type HistoryClient, withHistory } from "../../client/history.ts";
import { RejectedError } from "../../client/http.ts";
import { electionTarget, queryLeader, sendToLeader } from "../../client/masters.ts";
import { isPodTask, kubectlCommand } from "../../client/pod-tasks.ts";
import { mastersSetting } from "../../flags/common-settings.ts";
import { atSetting, logSetting, type SourceFlags } from "../../flags/log-source.ts";
import { type NamespaceFlags, withNamespace } from "../../flags/namespace-scope.ts";
import { parseRequirements } from "../../flags/resource-amounts.ts";
import { type Setting, withSettings } from "../../flags/settings.ts";
import { promptLine } from "../../output/confirm.ts";
import { messageLines, print, printJson, printNotice } from "../../output/terminal.ts";
import { delayedRemovalsNotice } from "../cluster/delayed-removals.ts";
import { linesWithStderr } from "./diagnosis.ts";
import { fetchLastChange, fetchRegressions } from "./last-change.ts";
import { expectedStartLines } from "./queue.ts";
import { hangHints, stackHint } from "./why-hints.ts";

const LEADER_TIMEOUT_MS = 10_000;
const QUEUE_ROWS_MAX = 5;
const BUILT_IN_FRAMEWORK_NAMES: readonly string[] = Object.values(BUILT_IN_FRAMEWORKS);

class SubjectNotFoundError extends Error {}

const settings: readonly Setting[] = [
  mastersSetting,
  {
    flags: "--needs <resources>",
    description: 'resources that a task would need, such as "cpus:1;mem:128"',
    parse: parseRequirements,
  },
  logSetting,
  atSetting,
  { flags: "--json", description: "print the full report as JSON" },
];

interface WhyFlags extends NamespaceFlags, SourceFlags {
  readonly master: readonly string[];
  readonly needs?: string;
  readonly json?: boolean;
}

type Report = Readable<WhyReport>;

export function whyCommand(): Command {
  const command = new Command("why")
    .description("explain why a service, a job or a task is not running, or why a framework gets no offers")
    .argument(
      "<framework-or-task...>",
      "id or name of a framework, a task, a service, a job, a run or a Docker container, or a group or a role",
    );
  return withNamespace(withSettings(command, settings)).action((names: readonly string[], flags: WhyFlags) =>
    withHistory(flags, async (history) => {
      for (const name of names) await explain(name, flags, history);
    }),
  );
}

async function explain(name: string, flags: WhyFlags, history: HistoryClient): Promise<void> {
  if (name.trim() === "") throw new Error("specify a framework, task or role; tepui state lists them");
  if (history.endsEarlier !== null && flags.json !== true)
    print(`The state at the requested time is unknown. At the end of the log (${history.endsEarlier}):`);
  const source = createSource(history, flags);
  const subject = await resolveSubject(name, flags, source);
  let diagnoses = await source.diagnoses(subject);
  const pods = diagnoses.length === 0 ? await pendingPods(subject, source) : [];
  const unstated = pods.filter(({ position }) => position === null);
  const reports = await fetchReports(subject, flags.needs, source, diagnoses[0]).catch(
    async (error: unknown) => {
      if (!(error instanceof SubjectNotFoundError)) throw error;
      if (unstated.length > 0) return [];
      // The subject may be a group.
      if (diagnoses.length === 0) diagnoses = await source.diagnoses(`${subject}/`);
      // The user may see a service without seeing its scheduler.
      if (diagnoses.length > 0) return [];
      error.message += await stackHint(history, subject);
      throw withLastChange(error, await fetchLastChange(history, flags.master, subject));
    },
  );
  // Only the built-in frameworks record definitions.
  const hasDefinition =
    diagnoses.length + pods.length > 0 || reports.some(({ framework }) => isBuiltIn(framework));
  const last = hasDefinition ? await fetchLastChange(history, flags.master, subject) : undefined;
  const changed = lastChangeFields(last);
  const changeLines = lastChangeLines(last, diagnoses.length > 0);
  // Ended tasks of that name belonged to earlier pods.
  if (unstated.length > 0 && reports.every(({ task }) => task !== null && isTerminal(task.state)))
    return flags.json === true
      ? printJson([{ queue: unstated, ...changed }])
      : print([...podReasonLines(unstated), ...changeLines]);
  const filter = queueFilter(subject, diagnoses, reports);
  const queue = filter && (await source.queue(filter));
  const queued = queue === undefined || queue.total === 0 ? {} : { queue: queue.rows };
  if (diagnoses.length === 0) {
    if (flags.json === true)
      return printJson(reports.map((report) => ({ ...report, ...queued, ...changed })));
    const selected = await promptForMatch(subject, preferActive(reports));
    const orphans = selected.some(({ task }) => task !== null) ? await source.orphans() : [];
    const texts = selected.map((each) => [
      ...waitingLines(subject, each, pods),
      ...formatWhyReport(each).flatMap(messageLines),
      ...podLines(subject, each),
      ...orphans.filter(({ id }) => id === each.task?.id).flatMap(orphanLines),
    ]);
    return print([
      ...podReasonLines(unstated),
      ...joinReports(texts),
      ...expectedStartLines(queue),
      ...changeLines,
    ]);
  }
  if (flags.json === true) {
    const regressions = await fetchRegressions(history, flags.master, diagnoses);
    return printJson(
      (reports.length === 0 ? [{}] : reports).map((report) => ({
        ...report,
        diagnoses,
        ...queued,
        ...changed,
        ...(regressions.length > 0 && { regressions }),
      })),
    );
  }
  for (const diagnosis of diagnoses)
    print(
      flags.log === undefined
        ? await linesWithStderr(diagnosis, flags.master)
        : reportLines(diagnosis).flatMap(messageLines),
    );
  for (const line of expectedStartLines(queue)) print(`  ${line}`);
  print((await fetchRegressions(history, flags.master, diagnoses)).flatMap(regressionLines));
  print(changeLines);
  if ((flags.at ?? flags.log) === undefined)
    for (const hint of diagnoses.flatMap(hangHints)) printNotice(hint);
  // The allocator's report helps only when the diagnosis finds nothing but a missing offer.
  const showsOffers =
    flags.needs !== undefined || diagnoses.some(({ causes }) => causes[0]?.kind === "waiting-for-offer");
  const relevant = preferActive(reports).filter(
    ({ framework }) => showsOffers || !BUILT_IN_FRAMEWORK_NAMES.includes(framework.name),
  );
  if (relevant.length > 0) print(["", ...joinReports(relevant.map(formatWhyReport))]);
  await reportDelayedRemovals(diagnoses, flags);
}

type QueueFilter = Readonly<Record<string, string>>;

/** Selects the subject's rows of the queue. Undefined unless it is one workload or framework that may be waiting. */
function queueFilter(
  subject: string,
  diagnoses: readonly DiagnosisReport[],
  reports: readonly Report[],
): QueueFilter | undefined {
  const [diagnosis, ...others] = diagnoses;
  if (diagnosis !== undefined)
    return others.length > 0 || diagnosis.causes.length === 0
      ? undefined
      : { kind: diagnosis.kind, workload: diagnosis.name, ...(diagnosis.run && { id: diagnosis.run.id }) };
  const [report, ...rest] = preferActive(reports);
  if (report?.demands === undefined || rest.length > 0) return undefined;
  const isDemand = report.demands.some(({ name }) => name === subject);
  return { frameworkId: report.framework.id, ...(isDemand && { workload: subject }) };
}

/** For a pod, whose event has the same text, or a framework with one kind of waiting task. */
function waitingLines(subject: string, report: Report, pods: QueuePage["rows"]): readonly string[] {
  if (report.task !== null || ((report.demands?.length ?? 0) > 1 && report.demands?.[0]?.name !== subject))
    return [];
  const { note } = pods.find(({ frameworkId }) => frameworkId === report.framework.id) ?? {};
  const reason = [pendingReason(report), note].filter(Boolean).join("; ");
  return reason === "" ? [] : [`${subject} is waiting: ${reason}.`, ""];
}

/** The queue also lists the pods that have neither a task nor demand. */
async function pendingPods(subject: string, source: Source): Promise<QueuePage["rows"]> {
  if (!/^[^/]+\/[^/]+$/.test(subject)) return [];
  return (await source.queue({ kind: "kubernetes", workload: subject }))?.rows ?? [];
}

function podReasonLines(pods: QueuePage["rows"]): readonly string[] {
  return pods.map(({ name, message }) => `${name} is waiting: ${message}.`);
}

/** A pod's task is TASK_RUNNING even while the pod's containers fail to start. */
function podLines(subject: string, { task }: Report): readonly string[] {
  if (task === null || !isPodTask(task) || isTerminal(task.state)) return [];
  return [
    `The task only holds the pod's resources. To see its containers, run: ${kubectlCommand("describe pod", subject)}`,
  ];
}

/** A name is a service or a job if there is one, first within the namespace, and otherwise a task, framework or role. */
async function resolveSubject(name: string, { namespace }: WhyFlags, source: Source): Promise<string> {
  const exists = async (candidate: string) => (await source.diagnoses(candidate)).length > 0;
  if (namespace !== undefined && !name.startsWith("/"))
    for (const candidate of [`/${namespace}/${name}`, jobIdIn(`${namespace}/${name}`)])
      if (await exists(candidate)) return candidate;
  const alias = aliasedWorkload(name);
  if (alias === undefined || !(await exists(alias))) return name;
  // A workload or a group that has exactly this name takes precedence.
  return (await exists(name)) || (await exists(`${name}/`)) ? name : alias;
}

/** `db.shop` and `shop_db` may be the service `/shop/db`, and `/shop/report` may be the job `shop.report`. */
function aliasedWorkload(name: string): string | undefined {
  if (name.endsWith("/")) return undefined;
  if (name.includes("/")) return name.split("/").filter(Boolean).join(".");
  if (name.includes("_")) return `/${name.replaceAll("_", "/")}`;
  return name.includes(".") ? `/${name.split(".").reverse().join("/")}` : undefined;
}

/** Instances on a disconnected agent are not replaced until the leader marks the agent unreachable. */
async function reportDelayedRemovals(diagnoses: readonly DiagnosisReport[], flags: WhyFlags): Promise<void> {
  if (flags.at !== undefined || flags.log !== undefined) return;
  const causes = diagnoses.flatMap((each) => each.causes);
  if (!causes.some((cause) => "agent" in cause && cause.agent.state === "disconnected")) return;
  const target = electionTarget(flags.master);
  const metrics = await sendToLeader(target, "GET", "/metrics").catch(() => "");
  const notice = delayedRemovalsNotice(metrics);
  if (notice !== undefined) printNotice(notice);
}

/** The cluster's state at one point in time. */
interface Source {
  /** @throws SubjectNotFoundError */
  reports(subject: string, needs: string | undefined): Promise<readonly Report[]>;
  diagnoses(name: string): Promise<readonly DiagnosisReport[]>;
  /** Returns null if nothing with this name is pending, or if that cannot be determined. */
  pendingWorkload(name: string): Promise<PendingWorkload | null>;
  orphans(): Promise<readonly Orphan[]>;
  queue(filter: QueueFilter): Promise<QueuePage | undefined>;
}

/** A pending instance of a service or job is not a task yet, so the report is requested for its framework. */
async function fetchReports(
  subject: string,
  needs: string | undefined,
  source: Source,
  diagnosis: DiagnosisReport | undefined,
): Promise<readonly Report[]> {
  const found = await source.reports(subject, needs).catch((error: Error) => error);
  if (found instanceof Error && !(found instanceof SubjectNotFoundError)) throw found;
  const isOfWorkload = ({ framework, task }: Report) =>
    (task !== null || diagnosis !== undefined) && BUILT_IN_FRAMEWORK_NAMES.includes(framework.name);
  const pending =
    found instanceof Error || found.every(isOfWorkload) ? await source.pendingWorkload(subject) : null;
  if (pending !== null)
    return await source.reports(pending.frameworkId, needs ?? formatResourceRequest(pending.needs));
  if (!(found instanceof Error)) return found;
  if (diagnosis === undefined) throw found;
  return await source.reports(BUILT_IN_FRAMEWORKS[diagnosis.kind], needs);
}

/** Joins reports, printing the framework's line only once for consecutive tasks of the same framework. */
function joinReports(texts: readonly (readonly string[])[]): readonly string[] {
  return texts.flatMap((lines, i) => {
    if (i === 0) return lines;
    return lines[0] === texts[i - 1]?.[0] ? lines.slice(1) : ["", ...lines];
  });
}

/** Prefers active frameworks and tasks, because completed ones are not waiting for anything. */
function preferActive(reports: readonly Report[]): readonly Report[] {
  const active = reports.filter(
    ({ roles, task }) => roles !== null && (task === null || !isTerminal(task.state)),
  );
  return active.length > 0 ? active : reports;
}

/** Asks the user to choose a match. Returns all matches if the terminal is not interactive. */
async function promptForMatch(subject: string, reports: readonly Report[]): Promise<readonly Report[]> {
  if (reports.length < 2 || !process.stdin.isTTY || !process.stdout.isTTY) return reports;
  const choice = reports.map(({ framework, task }, i) => {
    const frameworkLabel = `framework "${framework.name}" (${framework.id})`;
    return `  ${i + 1}  ${task === null ? frameworkLabel : `task ${task.id} (${task.state}) of ${frameworkLabel}`}`;
  });
  print([`"${subject}" has several matches:`, ...choice]);
  const selection = await promptLine(`Which one? 1 to ${reports.length}, or Enter for all: `);
  return selection === "" ? reports : reports.slice(Number(selection) - 1, Number(selection));
}

function createSource(history: HistoryClient, flags: WhyFlags): Source {
  return {
    reports: (subject, needs) =>
      queryReports(history, flags, {
        subject,
        ...(needs === undefined ? {} : { needs }),
      }).catch((error: unknown) => {
        if (!(error instanceof RejectedError)) throw error;
        const hint = history.isRecording ? "" : "; see tepui state";
        throw new SubjectNotFoundError(`${error.message}${hint}`, { cause: error });
      }),
    async diagnoses(search) {
      const query = { search, now: `${history.now}` };
      return (await history.tryGet("diagnoses", query))?.diagnoses ?? [];
    },
    orphans: async () => (await history.tryGet("orphans"))?.orphans ?? [],
    queue: (filter) => history.tryGet("queue", { ...filter, limit: `${QUEUE_ROWS_MAX}` }),
    pendingWorkload: async (name) => (await history.tryGet(`waiting/${encodeURIComponent(name)}`)) ?? null,
  };
}

async function queryReports(
  history: HistoryClient,
  { master, at }: WhyFlags,
  query: Readonly<Record<string, string>>,
): Promise<readonly Report[]> {
  const target = { masters: master, deadlineMs: performance.now() + LEADER_TIMEOUT_MS };
  // Only the leader's own state includes what has expired since the last entry.
  const response = await (at === undefined && !history.isRecording
    ? queryLeader(`/tepui/v1/why?${new URLSearchParams(query)}`, target)
    : history.get("why", query));
  // An entry without a framework holds only a diagnosis.
  const reports = (response as readonly (Report & { text?: unknown })[]).filter(
    (each) => "framework" in each,
  );
  return history.isRecording ? reports.map(({ text: _, ...report }) => report) : reports;
}
