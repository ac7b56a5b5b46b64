// Derives the uuids of operations and their statuses from the operation's unique number, so no randomness is needed.
// They have the version 4 layout, because other status uuids are rejected.

const NUMBER_DIGITS = 12;
/** Only the numbers of a restored cluster need these. */
const HIGH_DIGITS = 8;
const VERSION_AND_VARIANT = "40008000";

type Subject = "operation" | "status";

const PREFIXES: { readonly [Of in Subject]: string } = {
  operation: "0001",
  status: "0002",
};

/** Returns 16 bytes in lowercase hexadecimal. */
export function uuidOf(subject: Subject, number: number): string {
  const digits = number.toString(16).padStart(HIGH_DIGITS + NUMBER_DIGITS, "0");
  return digits.slice(0, HIGH_DIGITS) + PREFIXES[subject] + VERSION_AND_VARIANT + digits.slice(HIGH_DIGITS);
}

/** Extracts the operation number from a status uuid. Returns null if this module did not generate the uuid. */
export function numberOfStatus(uuid: string): number | null {
  const number = Number.parseInt(uuid.slice(0, HIGH_DIGITS) + uuid.slice(-NUMBER_DIGITS), 16);
  return Number.isSafeInteger(number) && uuidOf("status", number) === uuid ? number : null;
}
