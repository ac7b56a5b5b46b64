// Validates the references that name cluster images.
import { errorMessage } from "../../kernel/errors.ts";
import { err, ok, type Result } from "../../kernel/result.ts";
import { normalizeReference, parseReference } from "../container-options/image-reference.ts";

const REFERENCE_CHARACTERS_MAX = 512;

/** Returns the fully qualified reference. */
export function parseImageName(given: string): Result<string, string> {
  const name = normalizeReference(given.trim());
  try {
    if (name.length > REFERENCE_CHARACTERS_MAX) throw new Error("the name is too long");
    parseReference(name);
    return ok(name);
  } catch (error) {
    return err(`invalid reference format: ${errorMessage(error)}`);
  }
}

/** Like `parseImageName`, but a tag can neither contain a digest nor look like an image id. */
export function parseImageTag(given: string): Result<string, string> {
  const name = parseImageName(given);
  return name.ok && /@|^docker\.io\/library\/(sha256|[0-9a-f]{64}):/.test(name.value)
    ? err(`invalid reference format: the tag "${given}" contains a digest`)
    : name;
}

/** Docker's short form of a fully qualified reference: `busybox:latest`. */
export function familiarName(name: string): string {
  return name.replace(/^docker\.io\/(library\/(?=[^/]+$))?/, "");
}
