// How checkers report a violated invariant.

export class CheckFailure extends Error {
  readonly checker: string;
  readonly facts: Readonly<Record<string, unknown>>;

  constructor(checker: string, message: string, facts: Readonly<Record<string, unknown>>) {
    super(message);
    this.name = "CheckFailure";
    this.checker = checker;
    this.facts = facts;
  }
}

/** An assertion bound to a checker's name. */
export type Check = (
  condition: boolean,
  message: string,
  facts: () => Readonly<Record<string, unknown>>,
) => asserts condition;

export function checkOf(checker: string): Check {
  return (condition, message, facts) => {
    if (!condition) throw new CheckFailure(checker, message, facts());
  };
}
