// Parses text that may not be JSON.

/** Returns undefined for invalid JSON, which no schema accepts. */
export function parseJson(body: string): unknown {
  try {
    return JSON.parse(body);
  } catch {
    return undefined;
  }
}
