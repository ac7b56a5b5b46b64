// Maps public fault names to fault kinds. A kind seeds random choices and is part of the trace hash, so a renamed fault
// keeps its original name as its kind.
import type { FaultName } from "../types.ts";

const RENAMED = {
  "process pause": "busy machine",
  "connection reset": "message lost",
  "scheduler partition": "scheduler cut off",
} as const satisfies Partial<Record<FaultName, FaultName>>;

export type FaultKind = Exclude<FaultName, keyof typeof RENAMED>;

export function toFaultKind(name: FaultName): FaultKind {
  return Object.hasOwn(RENAMED, name) ? RENAMED[name as keyof typeof RENAMED] : (name as FaultKind);
}

/** Returns the current public name. */
export function toFaultName(kind: FaultKind): FaultName {
  const names = Object.keys(RENAMED) as FaultName[];
  return names.find((name) => toFaultKind(name) === kind) ?? kind;
}
