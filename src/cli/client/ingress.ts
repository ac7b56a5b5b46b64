// The files in which an ingress task reports its version and readiness, and their readers.

import { type ProcessVersion, UNNUMBERED_RELEASE } from "../../contract/calls/upgrade.ts";
import { HTTP_INGRESS_ID } from "../../frameworks/services/ingress/http/proxy-spec.ts";
import { INGRESS_CHECK_WAIT_SECONDS } from "../../frameworks/services/ingress/limits.ts";
import { Semaphore } from "../../kernel/concurrency/semaphore.ts";
import { compareText } from "../../kernel/ids.ts";
import { AccessDeniedError } from "./http.ts";
import type { ClusterTarget } from "./masters.ts";
import { FileNotFoundError, readRange } from "./sandbox-file.ts";
import { type ClusterTask, displayName, fetchTasks } from "./tasks.ts";

export const INGRESS_ID = "/ingress";
const TASK_NAMES = [INGRESS_ID, `${HTTP_INGRESS_ID} (supervisor)`];
/** Written to the sandbox at the start. */
export const VERSION_FILE = "ingress.version";
/** Written to the sandbox with the first routes. */
export const READY_FILE = "ingress.ready";
const VERSION_BYTES_MAX = 100;
const READS_AT_ONCE_MAX = 64;

/** Passes as soon as the ingress has its routes. */
const CHECK_SCRIPT = `cd "$MESOS_SANDBOX"; for i in $(seq ${INGRESS_CHECK_WAIT_SECONDS}); do [ -e ${READY_FILE} ] && exit; sleep 1; done; exit 1`;

/** The check kills nothing, because an ingress without routes exits by itself. */
export const INGRESS_HEALTH_CHECK = {
  protocol: "COMMAND",
  command: { value: CHECK_SCRIPT },
  delaySeconds: 0,
  gracePeriodSeconds: 0,
  intervalSeconds: 2 * INGRESS_CHECK_WAIT_SECONDS,
  timeoutSeconds: 2 * INGRESS_CHECK_WAIT_SECONDS - 1,
  maxConsecutiveFailures: 0,
};

/** The running instances of the ingress whose sandboxes the user may read. */
export async function fetchIngressVersions(target: ClusterTarget): Promise<readonly ProcessVersion[]> {
  const tasks = (await fetchTasks(target).catch(() => [])).filter(
    (task) => task.state === "TASK_RUNNING" && TASK_NAMES.includes(displayName(task, task.framework.name)),
  );
  const permits = new Semaphore(READS_AT_ONCE_MAX);
  const versions = await Promise.all(tasks.map((task) => permits.run(() => readVersion(task))));
  return versions.flat().sort((a, b) => compareText(a.name, b.name));
}

async function readVersion({ agent, sandbox }: ClusterTask): Promise<readonly ProcessVersion[]> {
  const instance = { kind: "ingress", name: agent.hostname } as const;
  if (!agent.address) return [{ ...instance, version: null }];
  try {
    const bytes = await readRange(
      { agent: agent.address, path: sandbox },
      VERSION_FILE,
      0,
      VERSION_BYTES_MAX,
    );
    return [{ ...instance, version: Buffer.from(bytes).toString() }];
  } catch (error) {
    if (error instanceof AccessDeniedError) return [];
    return [{ ...instance, version: error instanceof FileNotFoundError ? UNNUMBERED_RELEASE : null }];
  }
}
