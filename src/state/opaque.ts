// Helpers that fill in and compare the messages that the state does not otherwise interpret.
import type { StoredTaskInfo } from "../kernel/encoded-message.ts";
import type { FrameworkId, RoleName } from "../kernel/ids.ts";
import type { Opaque } from "./model.ts";

/** Sets allocation_info.role in each resource that lacks it. */
export function withAllocation(wire: Opaque, role: RoleName): Opaque {
  const resources = wire.resources;
  if (!Array.isArray(resources)) return wire;
  return { ...wire, resources: resources.map((resource: unknown) => allocated(resource, role)) };
}

/** Fills in allocation_info and the executor. An encoded TaskInfo gets its allocation_info when it is decoded. */
export function filledTask(wire: StoredTaskInfo, executor: Opaque | null, role: RoleName): StoredTaskInfo {
  if (typeof wire === "string") return wire;
  const task = withAllocation(wire, role);
  return executor === null ? task : { ...task, executor };
}

export function filledExecutor(wire: Opaque, frameworkId: FrameworkId, role: RoleName): Opaque {
  return { ...withAllocation(wire, role), framework_id: { value: frameworkId } };
}

function allocated(resource: unknown, role: RoleName): unknown {
  if (!isObject(resource) || resource.allocation_info !== undefined) return resource;
  return { ...resource, allocation_info: { role } };
}

/** Deep equality that ignores field order and treats undefined fields as absent. */
export function opaqueEqual(a: unknown, b: unknown): boolean {
  if (Object.is(a, b)) return true;
  if (a instanceof Uint8Array || b instanceof Uint8Array) return sameBytes(a, b);
  if (Array.isArray(a) || Array.isArray(b)) {
    if (!Array.isArray(a) || !Array.isArray(b) || a.length !== b.length) return false;
    return a.every((item: unknown, index) => opaqueEqual(item, b[index]));
  }
  if (!isObject(a) || !isObject(b)) return false;
  const names = new Set([...Object.keys(a), ...Object.keys(b)]);
  return [...names].every((name) => opaqueEqual(a[name], b[name]));
}

function sameBytes(a: unknown, b: unknown): boolean {
  if (!(a instanceof Uint8Array) || !(b instanceof Uint8Array) || a.length !== b.length) return false;
  return a.every((byte, index) => byte === b[index]);
}

function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null;
}
