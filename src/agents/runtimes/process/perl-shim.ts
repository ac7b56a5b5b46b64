// The shim as one Perl process, which a long-lived helper forks. It does the work of scripts/shim.sh, and
// writes the same files. A shell needs five processes and six more execs for that, because it can neither start a session
// nor wait for two pipes and a child at once.
import { readFileSync } from "node:fs";
import { INHERITED_UMASK } from "../../../files/umask.ts";
import { assert } from "../../../kernel/assert.ts";
import { run } from "../../programs/run.ts";
import { DISK_FULL_NOTICE } from "../copy-functions.ts";
import { OUTPUT_BLOCK_BYTES, OUTPUT_DRAIN_BLOCKS_MAX, SHIM_START_TIMEOUT_MS } from "../limits.ts";
import { findProgram } from "../programs.ts";
import {
  execChain,
  exportedVariables,
  SHIM_FAILED_CODE,
  SHIM_STATUS_FD,
  type ShimOptions,
} from "./shim-script.ts";

const HELPER = readFileSync(new URL("./scripts/shim.pl", import.meta.url), "utf8");

/** Returns the path of Perl, unless the host lacks it, one of the modules or the system call. */
export async function findShimPerl(): Promise<string | undefined> {
  const perl = await findProgram("perl", undefined, "/", undefined);
  if (perl === undefined) return undefined;
  return await run([perl, "-e", HELPER], { env: {}, timeoutMs: SHIM_START_TIMEOUT_MS }).then(
    () => perl,
    () => undefined,
  );
}

export function perlHelperCommand(perl: string): readonly string[] {
  const numbers = [
    process.pid,
    INHERITED_UMASK,
    SHIM_STATUS_FD,
    SHIM_FAILED_CODE,
    OUTPUT_BLOCK_BYTES,
    OUTPUT_DRAIN_BLOCKS_MAX,
  ];
  return [perl, "-e", HELPER, ...numbers.map(String), DISK_FULL_NOTICE];
}

/**
 * Encodes a launch for the helper. The caller must have rejected NUL bytes.
 * @param paths the script only names the shim, and need not exist
 */
export function perlRequest(
  shim: ShimOptions,
  paths: readonly [script: string, sandbox: string, stdout: string, stderr: string],
): string {
  const owner = shim.sandboxOwner === undefined ? [] : [shim.sandboxOwner.uid, shim.sandboxOwner.gid];
  const lists = [owner, shim.cgroups, exportedVariables(shim).flat(), execChain(shim)];
  const counted = lists.flatMap((list) => [list.length, ...list]);
  const fields = [shim.dir, shim.oomScoreAdj, ...paths, ...counted].map(String);
  assert(!fields.some((field) => field.includes("\0")), "a launch must not contain a NUL byte");
  const body = fields.join("\0");
  return `${shim.id} ${Buffer.byteLength(body)}\n${body}`;
}
