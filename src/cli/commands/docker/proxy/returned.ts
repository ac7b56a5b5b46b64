// The local paths to which the proxy has returned output. The record outlasts their volumes, for `tepui docker download`.
import { isAtOrBelow } from "../../../../contract/uploads/api.ts";
import type { LocalBind } from "./binds.ts";
import { PROXY_RETURNED_PATHS_MAX } from "./limits.ts";
import { readMap, writeMap } from "./state-file.ts";
import type { Workstation } from "./workstation.ts";

export function wasReturned({ returnedFile }: Workstation, real: string): boolean {
  return [...readMap(returnedFile).keys()].some((path) => isAtOrBelow(real, path));
}

export function recordReturned({ returnedFile }: Workstation, real: string): void {
  writeMap(
    returnedFile,
    new Map([...readMap(returnedFile).set(real, true)].slice(-PROXY_RETURNED_PATHS_MAX)),
  );
}

/** A new writable mount may leave newer output in the cluster. */
export function forgetReturned({ returnedFile }: Workstation, { real, isOutput }: LocalBind): void {
  const all = [...readMap(returnedFile)];
  const kept = all.filter(([path]) => !isAtOrBelow(path, real) && (isOutput || !isAtOrBelow(real, path)));
  if (kept.length < all.length) writeMap(returnedFile, new Map(kept));
}
