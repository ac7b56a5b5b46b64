// Creates, changes and deletes the workloads of a user's framework.

import { isDeepEqual } from "../../kernel/deep-equal.ts";
import { errorMessage } from "../../kernel/errors.ts";
import { isObject } from "../../kernel/is-object.ts";
import { err, ok, type Result } from "../../kernel/result.ts";
import { isRedacted, REDACTED_ERROR } from "../shared/auth/redaction.ts";
import { createRejection, type Rejection } from "../shared/definitions/rejection.ts";
import { setWaits } from "./decisions.ts";
import { MANAGED_PATH_CHARACTERS_MAX, NAMESPACE_WORKLOADS_MAX } from "./limits.ts";
import { type AnyCore, roleOf, type Step } from "./model.ts";
import { asStored, save } from "./store.ts";
import { killTask } from "./tasks.ts";
import type { WorkloadSpec } from "./types.ts";
import { usesOf } from "./uses.ts";

/** Each segment is a DNS label. */
const PATH = /^(\/[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)+$/;

export function parseSpec(core: AnyCore, path: string, body: unknown): Result<WorkloadSpec, Rejection> {
  try {
    if (path.length > MANAGED_PATH_CHARACTERS_MAX || !PATH.test(path))
      throw new Error(
        `a path such as /shop/train has up to ${MANAGED_PATH_CHARACTERS_MAX} lowercase letters, digits, dashes and slashes`,
      );
    const spec = asStored(core.parse(body) ?? null, "spec", core.storedSpec);
    if (!isObject(spec)) throw new Error("the spec must be an object");
    if (typeof (spec.user ?? "") !== "string" || spec.user === null) throw new Error("user must be a string");
    if (isRedacted(spec)) throw new Error(REDACTED_ERROR);
    asStored(usesOf(core, path, spec), "list of secrets and volumes");
    return ok(spec);
  } catch (error) {
    return err(createRejection(422, errorMessage(error)));
  }
}

/** Repeating a request changes nothing, so a client can retry it. @returns the workload's version */
export function putWorkload(step: Step, path: string, spec: WorkloadSpec): Result<number, Rejection> {
  const { state } = step;
  const known = state.workloads.get(path);
  const uses = usesOf(step.core, path, spec);
  const given = { spec, ...(uses.secrets.length + uses.volumes.length > 0 && { uses }) };
  const version = known?.definition.version ?? 0;
  if (isDeepEqual(known?.definition, { ...given, version })) return ok(version);
  const role = roleOf(state, path);
  if (path === `/${role}`)
    return err(createRejection(422, `${path} is a namespace; use a path such as ${path}/NAME`));
  const siblings = [...state.workloads.keys()].filter((other) => roleOf(state, other) === role);
  if (known === undefined && siblings.length >= NAMESPACE_WORKLOADS_MAX)
    return err(
      createRejection(422, `there are ${NAMESPACE_WORKLOADS_MAX} workloads (NAMESPACE_WORKLOADS_MAX)`),
    );
  const definition = { ...given, version: version + 1 };
  state.workloads.set(path, { path, progress: {}, tasks: new Map(), ...known, definition });
  save(step, { kind: "workload", path, value: definition });
  return ok(definition.version);
}

/** @returns false if there is no such workload */
export function removeWorkload(step: Step, path: string): boolean {
  const workload = step.state.workloads.get(path);
  if (workload === undefined) return false;
  workload.replacing = 0;
  for (const task of workload.tasks.values()) {
    killTask(step, workload, task, "deleted");
    save(step, { kind: "task", path, index: task.index, value: undefined });
  }
  save(step, { kind: "progress", path, value: undefined });
  save(step, { kind: "workload", path, value: undefined });
  setWaits(step, path, {});
  step.state.workloads.delete(path);
  return true;
}
