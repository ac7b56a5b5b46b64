// Looks up pending services and jobs directly in a cluster state, for callers without a read replica.
import { diagnosesOf, keptWaiter, type Waiter } from "../history/index.ts";
import type { ClusterState } from "../state/model.ts";
import { historyWords } from "./history-words.ts";

export { KEEPERS, needsText, type Waiter } from "../history/index.ts";

export function waiterCalled(state: ClusterState, name: string): Waiter | null {
  return keptWaiter(state, name, historyWords.inflate);
}

export function diagnosesCalled(state: ClusterState, name: string): ReturnType<typeof diagnosesOf> {
  return diagnosesOf(state, name, historyWords.inflate);
}
