// Finds out why a container has had no suitable offer, and ends its wait unless it only lacks room.

import { gpuTypeOf } from "../containers/resources.ts";
import { requestsOf } from "../containers/task.ts";
import type { DockerCore } from "../core/core.ts";
import type { Notification, Tracked } from "../core/model.ts";
import { homeName } from "../core/model.ts";
import { explainWait, markQueued } from "../core/operations.ts";
import { UNEXPLAINED_WAIT_MS_MAX } from "./limits.ts";

type Overdue = Extract<Notification, { readonly kind: "overdue" }>;

/** The master's view of a demand, as `tepui why` reports it. */
export interface DemandDiagnosis {
  readonly reason?: string | undefined;
  readonly isPreempting?: boolean;
  /** Whether free resources are held for it, so that it lacks only their offer. */
  readonly hasRoom?: boolean;
  /** Whether it fits once other tasks have ended. */
  readonly lacksRoom?: boolean;
}

export type DiagnoseDemand = (name: string, namespace: string) => Promise<DemandDiagnosis>;

export function overdueStartHandler(
  core: DockerCore,
  diagnose: DiagnoseDemand,
): (overdue: Overdue) => Promise<void> {
  const inProgress = new Set<string>();
  return async (overdue) => {
    const { id } = overdue;
    const container = core.state.containers.get(id);
    const wait = core.state.waiting.get(id);
    if (container === undefined || inProgress.has(id)) return;
    inProgress.add(id);
    const diagnosis = await diagnose(container.name, container.namespace).catch((): DemandDiagnosis => ({}));
    inProgress.delete(id);
    if (core.state.waiting.get(id) !== wait) return;
    // A slow offer is no reason to tell the client that the cluster is full.
    if (diagnosis.hasRoom === true && (overdue.reason ?? overdue.refusal) === undefined) return;
    const lacksOnlyRoom = diagnosis.lacksRoom === true && overdue.reason === undefined;
    // A restart keeps waiting in any case. Both show the latest reason.
    const isQueued = (lacksOnlyRoom || overdue.isQueued === true) && container.goal !== "restart";
    if (diagnosis.isPreempting === true || isQueued) {
      await core.request(id, (step, current) => markQueued(step, current, diagnosis.reason));
      return;
    }
    const reason = reasonOf(container, overdue, diagnosis);
    if (reason === undefined) return;
    await core.request(id, (step, current) =>
      explainWait(step, current, `cannot place the container: ${reason}`),
    );
  };
}

/** @returns undefined if the container should keep waiting */
function reasonOf(container: Tracked, overdue: Overdue, diagnosis: DemandDiagnosis): string | undefined {
  const { waitedMs, wasRejected } = overdue;
  const known = overdue.reason ?? overdue.refusal;
  if (known !== undefined) return known;
  const { home } = container;
  const pinned = home === undefined ? "" : `its files are on agent ${homeName(home)}; `;
  if (diagnosis.reason !== undefined) return pinned + diagnosis.reason;
  if (!wasRejected && waitedMs < UNEXPLAINED_WAIT_MS_MAX) return undefined;
  const { cpus, mem, gpus = 0 } = requestsOf(container);
  const type = gpuTypeOf(container.definition.hostConfig);
  const gpuText = gpus === 0 ? "" : `${gpus} GPUs${type === undefined ? "" : ` of type ${type}`}, `;
  return `${pinned}no agent that can run it has offered ${gpuText}${cpus} CPUs and ${mem} MB of memory`;
}
