// The persisted state of the services, as one entry per store key. The core orders entries so that every prefix of them
// is a state that it can recover from.

import type { PathId } from "../../../shared/definitions/types.ts";
import type {
  Autoscaler,
  Delay,
  Deployment,
  Group,
  Instance,
  RunSpec,
  Skips,
  TaskFailure,
} from "../../model.ts";
import type { Release } from "../applications/model.ts";

/** An undefined `value` deletes the key. */
export type StateEntry =
  | { readonly kind: "framework"; readonly value: string | undefined }
  | { readonly kind: "group"; readonly id: PathId; readonly value: Group | undefined }
  /** One version of an app or a pod. */
  | {
      readonly kind: "spec";
      readonly id: PathId;
      readonly version: string;
      readonly value: RunSpec | undefined;
    }
  /**
   * The desired version of a run spec. Always written after that version's `spec` entry. `wanted` is part of the stored
   * key.
   */
  | { readonly kind: "wanted"; readonly id: PathId; readonly value: string | undefined }
  /** `spec` is the instance's version, which decides its readiness. It is not stored with the instance. */
  | {
      readonly kind: "instance";
      readonly id: string;
      readonly value: Instance | undefined;
      readonly spec?: RunSpec | undefined;
    }
  /** An instance that was expunged as unreachable, and may return. */
  | { readonly kind: "expunged"; readonly id: string; readonly value: Instance | undefined }
  /** The run specs in `before` and `after` have their own `spec` entries, so only their versions need to be stored. */
  | { readonly kind: "deployment"; readonly id: string; readonly value: Deployment | undefined }
  /** The id is `APPLICATION@NUMBER`. */
  | { readonly kind: "release"; readonly id: string; readonly value: Release | undefined }
  | { readonly kind: "autoscaler"; readonly id: PathId; readonly value: Autoscaler | undefined }
  | { readonly kind: "skips"; readonly id: PathId; readonly value: Skips | undefined }
  | { readonly kind: "delay"; readonly id: PathId; readonly value: Delay | undefined }
  | { readonly kind: "failure"; readonly id: PathId; readonly value: TaskFailure | undefined };

/** Returns the store key of an entry. */
export function keyOf(entry: StateEntry): string {
  if (entry.kind === "framework") return entry.kind;
  return entry.kind === "spec" ? `spec/${entry.id}@${entry.version}` : `${entry.kind}/${entry.id}`;
}
