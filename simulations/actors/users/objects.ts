// The objects of the mixed world's users. Each definition carries a marker, by which checkers recognize it in the store
// and its containers on the agents.
import { COMMAND_VARIABLES, type SimContainer } from "../../../src/testkit/virtual/sim-runtime.ts";

/** Has a guarantee. */
export const SHOP = "shop";
/** Has a limit, and wants more. */
export const LAB = "lab";
/** Of every task. */
export const CPUS = 1;
/** The objects of a namespace share the named volume with this name. */
export const VOLUME = { name: "data", containerPath: "/data" } as const;

const MARKER = "SIM_OBJECT";

export interface UserObject {
  readonly kind: "app" | "job" | "container";
  /** "" outside namespaces. */
  readonly namespace: string;
  /** Objects in different namespaces have the same names. */
  readonly name: string;
  readonly hasVolume: boolean;
}

/** What a user wants. Null removes the object. */
export type Goal = {
  /** Identifies the definition. */
  readonly release: number;
  /** The number of tasks. */
  readonly count: number;
} | null;

export function idOf({ kind, namespace, name }: Omit<UserObject, "hasVolume">): string {
  return `${kind}:${namespace}/${name}`;
}

export function markerOf(object: UserObject, release: number): string {
  return `<${idOf(object)}#${release}>`;
}

export function environmentOf(object: UserObject, release: number, runMs: number): Record<string, string> {
  return { [MARKER]: markerOf(object, release), [COMMAND_VARIABLES.runMs]: `${runMs}` };
}

/** Undefined for a container of another workload. */
export function ownerOf({ spec }: SimContainer) {
  const [marker, id, kind, namespace] =
    /^<((\w+):(\w*)\/\w+)#\d+>$/.exec(spec.environment[MARKER] ?? "") ?? [];
  return marker === undefined ? undefined : { marker, id, kind, namespace };
}
