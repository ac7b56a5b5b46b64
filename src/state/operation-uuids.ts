// Derives the uuids of operations and their statuses from the operation's unique number, so no randomness is needed.
// They have the version 4 layout, because other status uuids are rejected.

const NUMBER_DIGITS = 12;
const VERSION_AND_VARIANT = "40008000";

type Subject = "operation" | "status";

const PREFIXES: { readonly [Of in Subject]: string } = {
  operation: "000000000001",
  status: "000000000002",
};

/** Returns 16 bytes in lowercase hexadecimal. */
export function uuidOf(subject: Subject, number: number): string {
  return PREFIXES[subject] + VERSION_AND_VARIANT + number.toString(16).padStart(NUMBER_DIGITS, "0");
}

/** Extracts the operation number from a status uuid. Returns null if this module did not generate the uuid. */
export function numberOfStatus(uuid: string): number | null {
  const number = Number.parseInt(uuid.slice(-NUMBER_DIGITS), 16);
  return Number.isSafeInteger(number) && uuidOf("status", number) === uuid ? number : null;
}
