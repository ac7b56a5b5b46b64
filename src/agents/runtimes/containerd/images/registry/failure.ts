// A failed registry request. The message is shown to the task's owner.

export class RegistryFailure extends Error {
  /** Whether a retry may succeed. */
  readonly isTransient: boolean;

  constructor(message: string, isTransient: boolean, options?: { cause?: unknown }) {
    super(message, options);
    this.name = "RegistryFailure";
    this.isTransient = isTransient;
  }
}
