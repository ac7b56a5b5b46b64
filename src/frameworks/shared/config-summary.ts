// Describes config files by size and digest, because their content is too long to print.
import { configKeyOf } from "../runtime/config-store.ts";
import { sizeOfConfig } from "./definitions/config-files.ts";
import type { ConfigFile } from "./definitions/types.ts";

const DIGEST_CHARACTERS = 12;

/** For example `412 bytes, sha256 3f2a9c01d2e4, mode 0555`. The digest is a prefix of what `sha256sum` prints. */
export function summarizeConfig(file: ConfigFile): string {
  const [, digest = ""] = configKeyOf(file).split("/");
  const mode = file.mode === undefined ? "" : `, mode ${file.mode}`;
  return `${sizeOfConfig(file)} bytes, sha256 ${digest.slice(0, DIGEST_CHARACTERS)}${mode}`;
}
