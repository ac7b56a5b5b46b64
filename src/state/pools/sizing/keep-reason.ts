// The reasons for which a pool keeps a machine.

const TEXTS = {
  work: "waiting work needs it",
  moves: "the tasks of another machine need its room",
  minimum: "the pool's minimum needs it",
  witness: "its agent shows that the masters are reachable, so that lost machines can be replaced",
  recent: "it has opened recently",
  "drain-failed": "its last drain has failed",
  volume: "it has a volume",
  reservation: "it has a reservation",
  "container-files": "it has the files of a Docker container",
  restore: "its agent has yet to report what it has after a restore",
  "fixed-task": "it runs a task that nothing would replace",
  "no-room": "no other agent has room for its task",
  spread: "its task must stay apart from its replicas",
  jobs: "its jobs have not finished",
  "idle-time": "its idle time has not passed",
  executor: "it runs an executor",
  gang: "a gang needs it, and waits for other machines",
  draining: "its services are moving",
  operator: "its agent was deactivated or drained by hand",
  paused: "the leader does not know all waiting work yet",
} as const;

export interface KeepReason {
  readonly kind: keyof typeof TEXTS;
  /** Names nothing of a namespace. */
  readonly text: string;
  /** The workload, task or volume. Only those who may read every namespace may see it. */
  readonly subject?: string;
}

export function keepReason(kind: KeepReason["kind"], subject?: string): KeepReason {
  return { kind, text: TEXTS[kind], ...(subject && { subject }) };
}
