// How checkers report a violated invariant.

export class CheckFailure extends Error {
  readonly checker: string;
  readonly details: Readonly<Record<string, unknown>>;

  constructor(checker: string, message: string, details: Readonly<Record<string, unknown>>) {
    super(message);
    this.name = "CheckFailure";
    this.checker = checker;
    this.details = details;
  }
}

/** An assertion bound to a checker's name. */
export type Check = (
  condition: boolean,
  message: string,
  details: () => Readonly<Record<string, unknown>>,
) => asserts condition;

export function createCheck(checker: string): Check {
  return (condition, message, details) => {
    if (!condition) throw new CheckFailure(checker, message, details());
  };
}
