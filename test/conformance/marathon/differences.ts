// Where our answers are otherwise on purpose, and why. A row that no exchange needs fails the test, as does a difference without a
// row. docs/reference/mesos-compatibility.md tells the same to users.

export interface Expected {
  readonly exchange: RegExp;
  readonly what: RegExp;
  readonly why: string;
  /** It is not there every time. */
  readonly isChance?: true;
}

export const EXPECTED: readonly Expected[] = [
  {
    exchange: /constraints$|^filter id=a1$|^one group's apps$/,
    what: /\.constraints\[\d\]\[\d\]: /,
    why: "Constraints stay in the order in which they were given; Marathon's is that of a hash once there are five.",
  },
  {
    exchange: /^invalid: external volume, two instances$/,
    what: /^\.details\[1\]\.errors\[0\]: /,
    why: "Marathon's message holds the whole app as its program has it in memory; ours has the app's id there.",
  },
  {
    exchange: /^it was taken: /,
    what: /^\.apps\[0\]\.(tasksStaged|tasksRunning|deployments): /,
    why: "The recorded app did not run yet when it was looked at; ours may.",
    isChance: true,
  },
];
