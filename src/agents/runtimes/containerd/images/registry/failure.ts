// A failed registry request. The message is shown to the task's owner.

export class RegistryFailure extends Error {
  /** Whether a retry may succeed. */
  readonly passing: boolean;

  constructor(message: string, passing: boolean, options?: { cause?: unknown }) {
    super(message, options);
    this.name = "RegistryFailure";
    this.passing = passing;
  }
}
