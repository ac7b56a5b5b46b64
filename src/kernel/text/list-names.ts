// Shortens a list of names for a message.

const NAMES_LISTED_MAX = 5;

export function listNames(names: readonly string[]): string {
  const more = names.length - NAMES_LISTED_MAX;
  return `${names.slice(0, NAMES_LISTED_MAX).join(", ")}${more > 0 ? ` and ${more} more` : ""}`;
}
