// Helpers for the JSON bodies of Tepui's own endpoints. Each handler validates the fields that it uses.

/** Returns an empty object if the body is not a JSON object. */
export function parseJsonFields(body: string): Readonly<Record<string, unknown>> {
  try {
    const value: unknown = JSON.parse(body);
    return typeof value === "object" && value !== null ? { ...value } : {};
  } catch {
    return {};
  }
}

export function isString(value: unknown): value is string {
  return typeof value === "string";
}
