// Reads the label in which a framework declares the agents that can run a task.
import type { AttributeConstraint, RoleConstraints } from "../../allocator/index.ts";
import { isObject } from "../../kernel/is-object.ts";
import { PLACEMENT_LABEL_CHARACTERS_MAX, PLACEMENT_PORTS_MAX } from "../named-volumes/limits.ts";

export interface DeclaredPlacement {
  readonly constraints: RoleConstraints;
  readonly agentIds: readonly unknown[] | undefined;
  readonly spreadGroup: string | undefined;
  readonly spreadBy: string | undefined;
  readonly onePerAgent: boolean;
  readonly maxSkew: number;
  readonly ports: readonly number[] | undefined;
  readonly images: readonly { readonly name: string; readonly needsLogin: boolean }[];
}

/** Returns null if the label is invalid. */
export function parsePlacement(text: string): DeclaredPlacement | null {
  const json = text.length > PLACEMENT_LABEL_CHARACTERS_MAX ? null : tryParse(text);
  if (!isObject(json)) return null;
  const { constraints: groups = [], agentIds } = json;
  if (!Array.isArray(groups) || !groups.every(Array.isArray)) return null;
  if (agentIds !== undefined && !Array.isArray(agentIds)) return null;
  const constraints = groups.map((group) => group.flatMap((each) => constraintOf(each) ?? []));
  if (constraints.flat().length < groups.flat().length) return null;
  return {
    constraints: constraints.length === 0 ? [[]] : constraints,
    agentIds,
    spreadGroup: typeof json.spreadGroup === "string" ? json.spreadGroup : undefined,
    spreadBy: typeof json.spreadBy === "string" ? json.spreadBy : undefined,
    onePerAgent: json.onePerAgent === true,
    maxSkew: typeof json.maxSkew === "number" ? json.maxSkew : Number.POSITIVE_INFINITY,
    images: (Array.isArray(json.images) ? json.images : []).flatMap((image: unknown) =>
      isObject(image) && typeof image.name === "string"
        ? { name: image.name, needsLogin: image.needsLogin === true }
        : [],
    ),
    ports: Array.isArray(json.ports)
      ? json.ports.filter(Number.isInteger).slice(0, PLACEMENT_PORTS_MAX)
      : undefined,
  };
}

function tryParse(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return null;
  }
}

function constraintOf(json: unknown): AttributeConstraint | undefined {
  if (!isObject(json)) return undefined;
  const { attribute: name, agent: kind } = json;
  const predicate = predicateOf(json);
  if (predicate === undefined) return undefined;
  if (typeof name === "string") return { selector: { kind: "attribute", name }, predicate };
  return kind === "hostname" || kind === "region" || kind === "zone"
    ? { selector: { kind }, predicate }
    : undefined;
}

function predicateOf(json: Readonly<Record<string, unknown>>): AttributeConstraint["predicate"] | undefined {
  const { exists, equals, notEquals, matches, notMatches } = json;
  if (typeof exists === "boolean") return { kind: exists ? "exists" : "not-exists" };
  if (typeof equals === "string") return { kind: "text-equals", value: equals };
  if (typeof notEquals === "string") return { kind: "text-not-equals", value: notEquals };
  if (typeof matches === "string") return { kind: "text-matches", regex: matches };
  return typeof notMatches === "string" ? { kind: "text-not-matches", regex: notMatches } : undefined;
}
