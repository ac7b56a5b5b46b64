// Follows a run until it finishes, and prints its output, its progress and why it waits.
import { setTimeout as sleep } from "node:timers/promises";
import { isPermanent } from "../../../explain/causes/model.ts";
import { EXIT } from "../../../host/exit-codes.ts";
import { jobName } from "../../../kernel/built-in/task-ids.ts";
import { taskEndOf } from "../../../kernel/declarations/launch-failure.ts";
import { jobPath, type RunView, waitForRun } from "../../client/jobs.ts";
import type { ServicesClient } from "../../client/services.ts";
import type { ClusterTask } from "../../client/tasks.ts";
import { jsonSetting, serviceSettings } from "../../flags/client-settings.ts";
import type { NamespaceFlags } from "../../flags/namespace-scope.ts";
import type { FlagsOf, Setting } from "../../flags/settings.ts";
import { print, printJson, printNotice } from "../../output/terminal.ts";
import { fetchCausesLine } from "../explain/diagnosis.ts";
import { copyLogs } from "../service/logs.ts";
import { formatRunState } from "./list-show.ts";
import { tasksOfRun } from "./logs.ts";

/** Interval between queries for why a run is waiting. Each costs the leader as much as one allocation cycle. */
const REASON_POLL_MS = 2_000;

export const followSettings = [
  { flags: "-d, --detach", description: "do not wait for the run to finish" },
  ...serviceSettings,
  jsonSetting,
] as const satisfies readonly Setting[];

export type FollowFlags = FlagsOf<typeof followSettings> & NamespaceFlags;

/**
 * @param isNew selects the attempts whose output is printed
 * @throws Error if the run does not succeed
 */
export async function followRun(
  client: ServicesClient,
  jobId: string,
  started: RunView,
  flags: FollowFlags,
  isNew: (task: ClusterTask) => boolean = () => true,
): Promise<void> {
  const subject = "isSubmission" in started ? started.id : jobId;
  const obstacle =
    started.gang === true ? await fetchCausesLine(flags.master, "job", subject, isPermanent) : undefined;
  if (obstacle !== undefined) printNotice(`waiting: ${obstacle}`);
  if (flags.detach === true) return flags.json === true ? printJson(started) : print(started.id);
  const name = jobName(jobId);
  const onInterrupt = (): void => {
    printNotice(
      `run ${started.id} continues in the background; stop it with tepui job stop ${subject === jobId ? name : subject}`,
    );
    process.exit(EXIT.interrupted);
  };
  process.once("SIGINT", onInterrupt);
  let lastPrinted = "";
  let latest = started;
  const output = copyLogs((tasks) => tasksOfRun(jobId, started.id, tasks).filter(isNew), "", {
    master: flags.master,
    follow: () => latest.completedAt === null,
  }).catch((error: Error) => error);
  void reportWaitingReason(subject, flags.master, () => latest, obstacle);
  const finished = await waitForRun(client, jobId, started.id, (run) => {
    const state = formatRunState(run);
    if ((run.drains ?? 0) > (latest.drains ?? 0))
      printNotice(`${name}: an agent was drained, so its tasks are queued again`);
    if (state !== lastPrinted) printNotice(`${name}: ${state}`);
    lastPrinted = state;
    latest = run;
  });
  const outputError = await output;
  process.removeListener("SIGINT", onInterrupt);
  // Its message is empty if the run has launched no task.
  if (outputError instanceof Error && outputError.message !== "")
    printNotice(`cannot read the run's output: ${outputError.message}`);
  if (flags.json === true) printJson(await client.get(jobPath(jobId, `/runs/${started.id}`)));
  if (finished.status !== "SUCCESS") throw new Error(finished.message ?? "the run failed");
}

/** Prints why none of the run's tasks is running after a short delay, and again whenever the reason changes. */
export async function reportWaitingReason(
  subject: string,
  masters: readonly string[],
  latest: () => RunView,
  printed?: string,
): Promise<void> {
  for (let lastPrinted = printed; ;) {
    await sleep(REASON_POLL_MS, undefined, { ref: false });
    const { status, counts, completedAt } = latest();
    if (completedAt !== null) return;
    if (status === "ACTIVE" && counts?.running !== 0) continue;
    // A run whose launch was refused at a limit of its namespace stays STARTING.
    const reason = await fetchCausesLine(masters, "job", subject, (each) =>
      "task" in each ? taskEndOf(each).cause === "namespace-limit" : status !== "STARTING",
    );
    if (reason === undefined || reason === lastPrinted) continue;
    printNotice(`waiting: ${reason}`);
    lastPrinted = reason;
  }
}
