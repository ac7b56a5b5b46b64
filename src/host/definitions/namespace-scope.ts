// Resolves names that are relative to a namespace.
import { absolutePath } from "../../frameworks/shared/definitions/paths.ts";
import { jobIdIn } from "../../kernel/built-in/task-ids.ts";

export interface NamespaceFlags {
  /** From the flag, or the only namespace of a member. */
  readonly namespace?: string;
  /** Set instead for a member of several namespaces. */
  readonly memberOf?: readonly string[];
}

/** `web` is `shop/web`. A name that starts with a slash or with the namespace is complete. */
export function qualifyPath(name: string, flags: NamespaceFlags): string {
  const text = name.trim();
  if (!isScoped(flags) || text.startsWith("/") || startsWithNamespace(text, "/", flags)) return name;
  return `${requireNamespace(flags)}/${text}`;
}

/** Returns an absolute path. The name of a namespace means its own group. */
export function qualifyGroup(name: string, flags: NamespaceFlags): string {
  const isNamespace = [flags.namespace, ...(flags.memberOf ?? [])].includes(name.trim());
  return absolutePath((isNamespace ? name : qualifyPath(name, flags)).trim());
}

/** For volumes and networks, whose names have one scope at most, so that a name with a slash is complete. */
export function qualifyScopedName(name: string, flags: NamespaceFlags): string {
  return name.includes("/") ? name.trim().replace(/^\//, "") : qualifyPath(name, flags);
}

/** `report`, `shop/report` and `/shop/report` are all `shop.report`. */
export function qualifyJob(name: string, flags: NamespaceFlags): string {
  if (startsWithNamespace(name, ".", flags)) return name;
  return jobIdIn(qualifyPath(name, flags));
}

/** @throws Error that lists the namespaces of a member of several */
export function requireNamespace({ namespace, memberOf = [] }: NamespaceFlags): string {
  if (namespace !== undefined) return namespace;
  throw new Error(
    `you are a member of several namespaces (${memberOf.join(", ")}); choose one with --namespace or TEPUI_NAMESPACE`,
  );
}

export function isScoped({ namespace, memberOf }: NamespaceFlags): boolean {
  return (namespace ?? memberOf) !== undefined;
}

function startsWithNamespace(
  name: string,
  separator: string,
  { namespace, memberOf = [] }: NamespaceFlags,
): boolean {
  return (namespace === undefined ? memberOf : [namespace]).some((each) => name.startsWith(each + separator));
}
