// Finds the consumer of a task. Its account's key depends only on values that never change, so tasks need not store it.

import { readTaskLabels } from "../../kernel/declarations/task-labels.ts";
import { CREATOR_LABEL, parseWorkload, WORKLOAD_LABEL } from "../../kernel/declarations/workload.ts";
import { detachString } from "../../kernel/detach-string.ts";
import { decodeUtf8 } from "../../kernel/encoded-message.ts";
import type { Framework, Task } from "../model.ts";
import { ACCOUNTING_NAME_CHARACTERS_MAX } from "./limits.ts";
import type { Consumer, Labels } from "./model.ts";

export const NO_LABELS: Labels = { workload: "", user: "" };

const LABEL_NAMES = [WORKLOAD_LABEL, CREATOR_LABEL];

export function labelsOf({ wire }: Task): Labels {
  const values = readTaskLabels(wire, LABEL_NAMES);
  const workload = values[0] ?? "";
  const user = values[1] ?? "";
  if (workload === "" && user === "") return NO_LABELS;
  return { workload, user: typeof wire === "string" ? decodeUtf8(user) : user };
}

export function accountKey({ id }: Framework, labels: Labels): string {
  return labels.workload === "" && labels.user === "" ? id : `${id}\n${labels.workload}\n${labels.user}`;
}

/** What a framework does not declare is its own. */
export function consumerOf(
  framework: Framework,
  labels: Labels,
  builtInPrincipal: string | undefined,
): Consumer {
  const { kind, path } = parseWorkload(labels.workload) ?? { kind: "framework", path: framework.spec.name };
  const user = accountedUser(framework, labels.user, builtInPrincipal);
  return { kind: detachString(shorten(kind)), name: detachString(shorten(path)), user: detachString(user) };
}

/** The built-in frameworks' principal is no user. */
export function accountedUser(
  { spec }: Framework,
  declared: string | undefined,
  builtInPrincipal: string | undefined,
): string {
  const principal = spec.principal === builtInPrincipal ? null : spec.principal;
  return shorten(declared || (principal ?? ""));
}

function shorten(text: string): string {
  if (text.length <= ACCOUNTING_NAME_CHARACTERS_MAX) return text;
  // Half of a surrogate pair would not survive a snapshot.
  return text.slice(0, ACCOUNTING_NAME_CHARACTERS_MAX).replace(/[\ud800-\udbff]$/, "");
}
