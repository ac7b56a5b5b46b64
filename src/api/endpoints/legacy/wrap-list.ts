// Adapts bodies that are bare JSON lists to the v1 messages that hold the list in a field.

/**
 * Returns the JSON of a message with the list in `field`. Returns null if the body is JSON but not a list, and
 * undefined if it is invalid JSON.
 */
export function wrapList(text: string, field: string): string | null | undefined {
  try {
    const list: unknown = JSON.parse(text);
    return Array.isArray(list) ? JSON.stringify({ [field]: list as unknown }) : null;
  } catch {
    return undefined;
  }
}
