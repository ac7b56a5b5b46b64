// Lists the master's recorded exchanges that are not replayed, with the reasons.

export interface OutOfScope {
  readonly exchange: RegExp;
  readonly why: string;
}

export const OUT_OF_SCOPE: readonly OutOfScope[] = [
  {
    exchange:
      /^scheduler\/(create|create-invalid-dropped|destroy|reserve|reserve-create-chain-one-accept|unreserve|launch-shared-volume|launch-with-volume)$/,
    why: "needs reservations and volumes that the target lacks; unit tests cover the operations and their feedback",
  },
  {
    exchange:
      /^scheduler\/(launch-custom-executor-\w+|launch-group-custom-executor|launch-second-task-same-executor|launch-executor-info-mismatch|kill-custom-executor-task|message-to-executor|shutdown-executor|executor-exits-before-subscribe)$/,
    why: "needs the recorder's own executor program; the e2e tests of custom executors cover it",
  },
  {
    exchange: /^scheduler\/launch-health-and-check$/,
    why: "its two checks finish in any order; other exchanges cover the same task and checks",
  },
  {
    exchange: /^scheduler\/launch-limits-unsupported$/,
    why: "Tepui accepts resource limits in a plain LAUNCH, which Mesos rejects",
  },
  { exchange: /^scheduler\/subscribe-rich-agent$/, why: "needs an agent with reservations and disks" },
  {
    exchange: /^operator\/subscribe-stream-drain-gone$|^protobuf\/operator-subscribe-stream-drain-gone$/,
    why: "needs an agent with disks; unit tests check that draining emits no stream events",
  },
  {
    exchange:
      /^operator\/get-(agents-(after-gone|reserved|with-reservations)|operations|state-agent-removed|roles-(set|reserved)|executors-custom)$/,
    why: "repeats a replayed request in a cluster state that the test does not set up yet",
  },
  { exchange: /^protobuf\/agent-/, why: "belongs to the agent API" },
  {
    exchange:
      /^legacy\/(frameworks-completed|tasks-by-limit-1-order-asc|roles-set|slaves-(rich|with-reservations)|state-(completed|reserved|rich))$/,
    why: "repeats a replayed request in another cluster state",
  },
  {
    exchange: /^legacy\/metrics/,
    why: "metrics have their own tests",
  },
];

export function isOutOfScope(name: string): boolean {
  return OUT_OF_SCOPE.some(({ exchange }) => exchange.test(name));
}
