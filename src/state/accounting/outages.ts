// Accounts for the time that the cluster clock misses while no master runs, or between a backup and its restore. Tasks
// outlive the masters, so the next election charges that time to all of them. The agents' reports then correct the charge
// of each task that did not last until the end.

import { EXIT_CODE_LABEL } from "../../kernel/declarations/launch-failure.ts";
import { readStatusLabel } from "../../kernel/declarations/task-labels.ts";
import type { ClusterState, Executor, Framework, Task, TaskStatus } from "../model.ts";
import { topLevelRole } from "../namespaces/held.ts";
import { pairsOf } from "../pairs.ts";
import { accountKey, consumerOf, labelsOf } from "./consumers.ts";
import { flushCharges } from "./hours.ts";
import {
  ACCOUNTING_OUTAGE_MS_MAX,
  OPEN_OUTAGES_MAX,
  OUTAGE_CORRECTION_MS,
  PENDING_UPDATES_MS,
} from "./limits.ts";
import {
  addAmounts,
  addScalars,
  type Charge,
  type Interval,
  type Ledger,
  noAmounts,
  toRow,
} from "./model.ts";

export function chargeOutage(state: ClusterState, outageMs: number): void {
  const { ledger, time, wall } = state;
  if (ledger === undefined || outageMs > ACCOUNTING_OUTAGE_MS_MAX) return;
  if (ledger.outages.length >= OPEN_OUTAGES_MAX) flushCharges(state, ledger);
  const [from, to] = [wall - outageMs, wall];
  ledger.outages = [...ledger.outages, { from, to, correctableUntil: time + OUTAGE_CORRECTION_MS }];
  for (const [namespace, key, { consumer, held }] of pairsOf(ledger.accounts))
    addCharge(ledger, key, { from, to, namespace, held: toRow(consumer, held) });
}

/**
 * Call when the holder releases its resources.
 * @param key its account's
 * @param status its latest one
 */
export function correctOutages(
  state: ClusterState,
  ledger: Ledger,
  key: string,
  { agentId, role, resources }: Task | Executor,
  startedAt: number,
  status: TaskStatus | undefined,
): void {
  const namespace = topLevelRole(role);
  const returnedAt = state.agents.get(agentId)?.reregisteredAt ?? Number.NEGATIVE_INFINITY;
  for (const outage of ledger.outages) {
    const id = chargeKey(outage, namespace, key);
    const charge = ledger.charges.get(id);
    const hasSurvived = returnedAt >= outage.to && state.wall > returnedAt + PENDING_UPDATES_MS;
    const presumedEnd = hasSurvived ? outage.to : outage.from;
    const end = status !== undefined && isObservedEnd(status) ? status.at : presumedEnd;
    if (charge === undefined || startedAt >= outage.to || end >= outage.to) continue;
    const held = toRow(charge.held, addScalars(noAmounts(), resources));
    const rest = addAmounts({ ...charge.held }, held, -1);
    // A task that was unreachable during the outage was not charged.
    if (Math.min(rest.cpus, rest.mem, rest.gpus, rest.revocable?.cpus ?? 0, rest.revocable?.mem ?? 0) < 0)
      continue;
    ledger.charges.set(id, { ...charge, held: toRow(held, rest) });
    if (end > outage.from) addCharge(ledger, key, { from: outage.from, to: end, namespace, held });
  }
}

/** Whether the timestamp is the task's end. After a reboot, an agent reports a failure without an exit code. */
function isObservedEnd({ state, wire }: TaskStatus): boolean {
  if (typeof wire === "object" && "source" in wire && wire.source === "SOURCE_MASTER") return false;
  if (state === "TASK_FAILED") return readStatusLabel(wire, EXIT_CODE_LABEL) !== undefined;
  return state === "TASK_FINISHED" || state === "TASK_KILLED";
}

/** Charges a task that the backup lacks from the time at which its agent last reported it as running. */
export function chargeAdoptedTask(
  state: ClusterState,
  framework: Framework,
  task: Task,
  status: TaskStatus,
): void {
  const { ledger, restore, wall: to } = state;
  if (ledger === undefined || restore === undefined || status.state !== "TASK_RUNNING") return;
  const isAdopted = task.launchedAt >= restore.at && state.agents.get(task.agentId)?.inventory !== undefined;
  const from = Math.max(status.at, restore.backupAt);
  if (!isAdopted || status.uuid !== null || from >= to || to - from > ACCOUNTING_OUTAGE_MS_MAX) return;
  const labels = labelsOf(task);
  const held = toRow(
    consumerOf(framework, labels, state.builtInPrincipal),
    addScalars(noAmounts(), task.resources),
  );
  addCharge(ledger, accountKey(framework, labels), { from, to, namespace: topLevelRole(task.role), held });
}

function addCharge({ charges }: Ledger, key: string, charge: Charge): void {
  const id = chargeKey(charge, charge.namespace, key);
  const amounts = addAmounts({ ...charge.held }, charges.get(id)?.held ?? noAmounts());
  charges.set(id, { ...charge, held: toRow(charge.held, amounts) });
}

function chargeKey({ from, to }: Interval, namespace: string, key: string): string {
  return `${from}\n${to}\n${namespace}\n${key}`;
}
