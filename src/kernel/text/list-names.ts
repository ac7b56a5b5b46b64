// Shortens a list of names for a message.

const NAMES_LISTED_MAX = 5;

export function listNames(names: readonly string[]): string {
  return listSome(names.slice(0, NAMES_LISTED_MAX), names.length);
}

/** Lists the first of `total` names, and counts the others. */
export function listSome(first: readonly string[], total: number): string {
  return `${first.join(", ")}${total > first.length ? ` and ${total - first.length} more` : ""}`;
}
