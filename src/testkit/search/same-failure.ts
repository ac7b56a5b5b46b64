// Decides whether a run with fewer faults still shows the same bug. Its times, ids and counts may differ.

export function isSameFailure(first: unknown, other: unknown): boolean {
  return signatureOf(first) === signatureOf(other);
}

function signatureOf(error: unknown): string {
  const { message = String(error), stack = "", actual, expected } = Object(error) as Record<string, unknown>;
  const [firstLine = ""] = String(message).split("\n");
  const [thrownAt] = /^ +at (?!.*(node:|node_modules)).*$/m.exec(String(stack)) ?? [];
  // Too many tasks and too few are different bugs, even if one assertion finds both.
  const direction = Math.sign(sizeOf(actual) - sizeOf(expected));
  const words = firstLine.split(/\s+/).filter((word) => !/\d/.test(word));
  return JSON.stringify([words, thrownAt, direction]);
}

function sizeOf(value: unknown): number {
  return Array.isArray(value) ? value.length : typeof value === "number" ? value : 0;
}
