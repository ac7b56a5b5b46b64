// The label of a cause in the CLI's text output and in the web UI, which must not load the code that diagnoses.

interface LabeledCause {
  readonly kind: string;
  readonly label: string;
  readonly message?: string | null;
}

/** JSON keeps the label "health check" for compatibility. A check without a message is still in its grace period. */
export function displayLabel({ kind, label, message }: LabeledCause): string {
  if (kind !== "health-check") return label;
  return message === null ? "starting" : "unhealthy";
}
