// The shell functions with which both runtimes copy a task's output from a pipe to a file in its sandbox.
import { readFileSync } from "node:fs";
import { OUTPUT_BLOCK_BYTES, OUTPUT_RETRY_S } from "./limits.ts";

/** A format for printf. */
export const DISK_FULL_NOTICE =
  "\n[tepui: the disk was full: at least %s bytes of output are missing here]\n";

export const COPY_FUNCTIONS = `DISK_FULL_NOTICE='${DISK_FULL_NOTICE}'
OUTPUT_BLOCK_BYTES=${OUTPUT_BLOCK_BYTES} OUTPUT_RETRY_S=${OUTPUT_RETRY_S}
${readFileSync(new URL("./copy-functions.sh", import.meta.url), "utf8")}`;
