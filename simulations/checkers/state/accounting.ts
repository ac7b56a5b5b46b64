// Checks that the ledger's accounts match what the tasks and executors hold.
import { assert } from "../../../src/kernel/assert.ts";
import { isDeepEqual } from "../../../src/kernel/deep-equal.ts";
import { executorKey } from "../../../src/state/accounting/accounts.ts";
import { accountKey, labelsOf, NO_LABELS } from "../../../src/state/accounting/consumers.ts";
import { type Account, addScalars, noAmounts } from "../../../src/state/accounting/model.ts";
import type { ClusterState, Executor, Task } from "../../../src/state/model.ts";
import { topLevelRole } from "../../../src/state/namespaces/held.ts";
import { countPairs, pairsOf, setPair } from "../../../src/state/pairs.ts";

export function checkLedger({ ledger, frameworks }: ClusterState): void {
  if (ledger === undefined) return;
  const expected = new Map<string, Map<string, Pick<Account, "holders" | "held">>>();
  const count = ({ role, resources, holdsResources }: Task | Executor, key: string): void => {
    if (!holdsResources) return;
    const { holders, held } = expected.get(topLevelRole(role))?.get(key) ?? { holders: 0, held: noAmounts() };
    setPair(expected, topLevelRole(role), key, { holders: holders + 1, held: addScalars(held, resources) });
  };
  let executors = 0;
  for (const framework of frameworks.values()) {
    for (const task of framework.tasks.values()) count(task, accountKey(framework, labelsOf(task)));
    for (const [, , executor] of pairsOf(framework.executors)) {
      const owner = ledger.executors.get(executorKey(framework, executor));
      count(executor, accountKey(framework, owner?.labels ?? NO_LABELS));
      if (owner !== undefined) executors += 1;
    }
  }
  assert(executors === ledger.executors.size, "the ledger has an executor that has exited");
  assert(
    countPairs(expected) === countPairs(ledger.accounts),
    "the ledger has a different number of accounts",
  );
  for (const [namespace, key, { holders, held }] of pairsOf(ledger.accounts)) {
    const isEqual = isDeepEqual({ holders, held }, expected.get(namespace)?.get(key));
    assert(isEqual, "an account does not match its tasks", { namespace, key });
  }
}
