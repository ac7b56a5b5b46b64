// Mesos' terminal task states. UNREACHABLE and UNKNOWN are not terminal: such a task may still be running.
const TERMINAL_STATES: ReadonlySet<string> = new Set([
  "TASK_FINISHED",
  "TASK_FAILED",
  "TASK_KILLED",
  "TASK_LOST",
  "TASK_ERROR",
  "TASK_DROPPED",
  "TASK_GONE",
  "TASK_GONE_BY_OPERATOR",
]);

/** A task in a terminal state never runs again. */
export function isTerminal(state: string): boolean {
  return TERMINAL_STATES.has(state);
}

/** The state as it appears in metrics: `running` for TASK_RUNNING. */
export function shortStateName(state: string): string {
  return state.slice("TASK_".length).toLowerCase();
}
