// Validates client-chosen ids by Mesos' rules.
import { ID_BYTES_MAX } from "../limits.ts";

/** Returns the validation error, with Mesos' text where one was recorded, or null if the id is valid. */
export function validateId(id: string): string | null {
  if (id === "") return "ID must not be empty";
  if (id.length > ID_BYTES_MAX) return `ID must not be greater than ${ID_BYTES_MAX} characters`;
  const bytes = Buffer.byteLength(id);
  if (bytes > ID_BYTES_MAX)
    return `ID must not be greater than ${ID_BYTES_MAX} bytes in UTF-8, it has ${bytes}`;
  if (id === "." || id === "..") return `'${id}' is disallowed`;
  return hasBadCharacter(id) ? `'${id}' contains invalid characters` : null;
}

function hasBadCharacter(id: string): boolean {
  for (let i = 0; i < id.length; i++) {
    const code = id.charCodeAt(i);
    if (code < 0x20 || code === 0x7f || code === 0x2f || code === 0x5c) return true;
  }
  return false;
}
