// Intentional differences from Marathon, also listed in docs/reference/mesos-compatibility.md. The test fails on an unused entry and on
// an unlisted difference.

export interface ExpectedDifference {
  readonly exchange: RegExp;
  readonly what: RegExp;
  readonly why: string;
  /** The difference does not occur in every run. */
  readonly isIntermittent?: true;
}

export const EXPECTED: readonly ExpectedDifference[] = [
  {
    exchange: /constraints$|^filter id=a1$|^one group's apps$/,
    what: /\.constraints\[\d\]\[\d\]: /,
    why: "Tepui keeps constraints in request order; Marathon uses hash order for five or more.",
  },
  {
    exchange: /^invalid: external volume, two instances$/,
    what: /^\.details\[1\]\.errors\[0\]: /,
    why: "Marathon's message contains a dump of the whole app; Tepui's contains the app id.",
  },
  {
    exchange: /^it was taken: /,
    what: /^\.apps\[0\]\.(tasksStaged|tasksRunning|deployments): /,
    why: "The recorded app was not running yet when it was queried; here it may be.",
    isIntermittent: true,
  },
];

/** Marathon refuses this app and Tepui creates it, so all later lists would differ. */
export const NOT_REPLAYED = /, half an upgrade strategy$/;
