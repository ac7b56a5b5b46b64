// Writes the defaults for one writer on shared storage into a request. An older scheduler, which may lead during an
// upgrade, would otherwise give a new service a second writer, and remove the protection from an existing one.
import { hasExclusiveStorage } from "../../frameworks/services/core/run-spec.ts";
import type { RunSpec } from "../../frameworks/services/model.ts";
import { absolutePath, ROOT } from "../../frameworks/shared/definitions/paths.ts";
import { isObject } from "../../kernel/is-object.ts";

type Body = Readonly<Record<string, unknown>>;

/**
 * @param body an app, a pod or a group
 * @param specOf returns a service as the request leaves it
 */
export function withWriterFields(
  body: Body,
  specOf: (id: string) => RunSpec | undefined,
  base: string = ROOT,
): Body {
  // A group lists each pod as `{ spec }`.
  if (isObject(body.spec)) return { ...body, spec: withWriterFields(body.spec, specOf, base) };
  const id = typeof body.id === "string" ? absolutePath(body.id, base) : base;
  const spec = specOf(id);
  if (spec !== undefined) return hasExclusiveStorage(spec) ? { ...body, ...writerFieldsOf(spec) } : body;
  const complete = (member: unknown) => (isObject(member) ? withWriterFields(member, specOf, id) : member);
  const members = ["apps", "pods", "groups"].flatMap((key) => {
    const list = body[key];
    return Array.isArray(list) ? [[key, list.map(complete)]] : [];
  });
  return { ...body, ...Object.fromEntries(members) };
}

function writerFieldsOf(spec: RunSpec): Body {
  const { labels } = spec.definition;
  if (spec.kind === "pod") return { labels, scheduling: spec.definition.scheduling };
  const { upgradeStrategy, unreachableStrategy } = spec.definition;
  return { labels, upgradeStrategy, unreachableStrategy };
}
