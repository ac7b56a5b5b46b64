// Keeps the passwords of shared storage out of the masters' log, whichever record of a framework contains them.
import { hidePasswordsInJson } from "../../kernel/volumes/passwords.ts";
import { REDACTED_CHARACTERS_MAX } from "./limits.ts";
import type { StoreWrite } from "./store-writer.ts";

export function withRedactedForm(write: StoreWrite): StoreWrite {
  const [key, given] = write;
  if (given === undefined) return write;
  const entry = typeof given === "string" ? { value: given } : given;
  const redacted = entry.secret === true ? entry.value : hidePasswordsInJson(entry.value);
  if (redacted === entry.value) return write;
  return [key, { ...entry, redacted: redacted.length > REDACTED_CHARACTERS_MAX ? "null" : redacted }];
}
