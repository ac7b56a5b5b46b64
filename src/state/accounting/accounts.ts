// Updates the ledger when a task or an executor starts or stops holding its resources. This runs at every launch, so it
// touches only one account.
import type { Resources } from "../../allocator/index.ts";
import type { ExecutorId } from "../../kernel/ids.ts";
import { findExecutor } from "../lookups.ts";
import type { ClusterState, Executor, Framework, Task } from "../model.ts";
import { topLevelRole } from "../namespaces/held.ts";
import { NAMESPACES_MAX } from "../namespaces/limits.ts";
import { deletePair, pairsOf, setPair } from "../pairs.ts";
import { accountKey, consumerOf, labelsOf, NO_LABELS } from "./consumers.ts";
import { ACCOUNTING_ROLES_MAX } from "./limits.ts";
import {
  type Account,
  addAmounts,
  addScalars,
  createLedger,
  isPositive,
  type Labels,
  type Ledger,
  noAmounts,
  OTHER,
  toRow,
} from "./model.ts";
import { correctOutages } from "./outages.ts";
import { hourContaining } from "./periods.ts";
import { MERGED_ROWS_MAX, mergeRows } from "./rows.ts";

interface Holder {
  readonly role: string;
  readonly resources: Resources;
}

/** Creates the ledger with what is running. */
export function startAccounting(state: ClusterState): void {
  state.ledger = createLedger(state.wall, hourContaining(state.wall).from);
  for (const framework of state.frameworks.values()) {
    for (const [, , executor] of pairsOf(framework.executors))
      if (executor.holdsResources) chargeExecutor(state, framework, executor);
    for (const task of framework.tasks.values()) if (task.holdsResources) chargeTask(state, framework, task);
  }
}

export function chargeTask(state: ClusterState, framework: Framework, task: Task): void {
  const { ledger } = state;
  if (ledger === undefined) return;
  const labels = labelsOf(task);
  hold(state, ledger, framework, task, labels);
  if (task.executorId !== null) assignExecutor(state, ledger, framework, task, task.executorId, labels);
}

export function stopChargingTask(state: ClusterState, framework: Framework, task: Task): void {
  const { ledger } = state;
  if (ledger === undefined) return;
  const key = accountKey(framework, labelsOf(task));
  release(state, ledger, task, key);
  if (ledger.outages.length > 0)
    correctOutages(state, ledger, key, task, task.launchedAt, task.statuses.at(-1));
}

export function chargeExecutor(state: ClusterState, framework: Framework, executor: Executor): void {
  const { ledger } = state;
  if (ledger === undefined) return;
  const id = executorKey(framework, executor);
  const labels = ledger.executors.get(id)?.labels ?? null;
  ledger.executors.set(id, { labels, startedAt: state.wall });
  hold(state, ledger, framework, executor, labels ?? NO_LABELS);
}

export function stopChargingExecutor(state: ClusterState, framework: Framework, executor: Executor): void {
  const { ledger } = state;
  const owner = ledger?.executors.get(executorKey(framework, executor));
  if (ledger === undefined || owner === undefined) return;
  const key = accountKey(framework, owner.labels ?? NO_LABELS);
  release(state, ledger, executor, key);
  correctOutages(state, ledger, key, executor, owner.startedAt, undefined);
}

export function forgetExecutor({ ledger }: ClusterState, framework: Framework, executor: Executor): void {
  ledger?.executors.delete(executorKey(framework, executor));
}

export function executorKey({ id: frameworkId }: Framework, { agentId, id }: Executor): string {
  return `${frameworkId}/${agentId}/${id}`;
}

/** Moves an executor from its framework's account to that of its first task. */
function assignExecutor(
  state: ClusterState,
  ledger: Ledger,
  framework: Framework,
  { agentId }: Task,
  executorId: ExecutorId,
  labels: Labels,
): void {
  const executor = findExecutor(framework, agentId, executorId);
  if (executor?.holdsResources !== true) return;
  const id = executorKey(framework, executor);
  const owner = ledger.executors.get(id);
  if (owner?.labels !== null) return;
  ledger.executors.set(id, { labels: { ...labels }, startedAt: owner.startedAt });
  hold(state, ledger, framework, executor, labels);
  release(state, ledger, executor, accountKey(framework, NO_LABELS));
}

function hold(
  state: ClusterState,
  ledger: Ledger,
  framework: Framework,
  holder: Holder,
  labels: Labels,
): void {
  const namespace = topLevelRole(holder.role);
  const key = accountKey(framework, labels);
  const account = ledger.accounts.get(namespace)?.get(key);
  if (account !== undefined) {
    change(account, state.time, holder, 1);
    return;
  }
  setPair(ledger.accounts, namespace, key, {
    consumer: consumerOf(framework, labels, state.builtInPrincipal),
    holders: 1,
    held: addScalars(noAmounts(), holder.resources),
    used: noAmounts(),
    since: state.time,
  });
}

function release(state: ClusterState, ledger: Ledger, holder: Holder, key: string): void {
  const namespace = topLevelRole(holder.role);
  const account = ledger.accounts.get(namespace)?.get(key);
  if (account === undefined) return;
  change(account, state.time, holder, -1);
  if (account.holders > 0) return;
  deletePair(ledger.accounts, namespace, key);
  if (isPositive(account.used)) addEnded(state, ledger, namespace, account);
}

function change(account: Account, time: number, { resources }: Holder, sign: 1 | -1): void {
  if (time !== account.since) addAmounts(account.used, account.held, time - account.since);
  account.since = time;
  account.holders += sign;
  addScalars(account.held, resources, sign);
}

function addEnded({ namespaces }: ClusterState, { ended }: Ledger, role: string, account: Account): void {
  const hasRoom =
    ended.size < NAMESPACES_MAX + ACCOUNTING_ROLES_MAX || ended.has(role) || namespaces.has(role);
  const name = hasRoom ? role : OTHER;
  const row = toRow(account.consumer, account.used);
  const rows = ended.get(name);
  if (rows === undefined) ended.set(name, [row]);
  else if (rows.push(row) >= 2 * MERGED_ROWS_MAX) ended.set(name, mergeRows(rows));
}
