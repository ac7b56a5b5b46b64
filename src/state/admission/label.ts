// Reads the label in which a framework declares the agents that can run a task.

import type { AttributeConstraint } from "../../allocator/index.ts";
import { PLACEMENT_LABEL } from "../../kernel/declarations/placement.ts";
import { readTaskLabel } from "../../kernel/declarations/task-labels.ts";
import { type AgentId, asId } from "../../kernel/ids.ts";
import { isObject, isString } from "../../kernel/is-object.ts";
import { parseJson } from "../../kernel/text/json.ts";
import type { Needs } from "../../placement/needs.ts";
import type { Task } from "../model.ts";
import { PLACEMENT_LABEL_CHARACTERS_MAX, PLACEMENT_PORTS_MAX } from "../named-volumes/limits.ts";
import { DEMAND_NAMES_MAX } from "../scheduling/limits.ts";

interface DeclaredPlacement {
  readonly needs: Partial<Needs>;
  readonly spreadGroup: string | undefined;
  readonly spreadBy: string | undefined;
  readonly onePerAgent: boolean;
  readonly maxSkew: number;
  readonly ports: readonly number[] | undefined;
  readonly images: readonly { readonly name: string; readonly needsLogin: boolean }[];
}

/** A check reads a task's label for every agent. */
const KNOWN = new WeakMap<object, DeclaredPlacement | null>();

/** Returns null if the label is invalid. */
export function declaredBy(task: Pick<Task, "wire">): DeclaredPlacement | null {
  if (!KNOWN.has(task)) KNOWN.set(task, parse(readTaskLabel(task.wire, PLACEMENT_LABEL) ?? "{}"));
  return KNOWN.get(task) ?? null;
}

function parse(text: string): DeclaredPlacement | null {
  const json = text.length > PLACEMENT_LABEL_CHARACTERS_MAX ? null : parseJson(text);
  if (!isObject(json)) return null;
  const {
    constraints: groups = [],
    agentIds,
    networks,
    acceptedRoles,
    maintenanceLeadSeconds: leadSeconds,
  } = json;
  if (!Array.isArray(groups) || !groups.every(Array.isArray)) return null;
  if (agentIds !== undefined && !Array.isArray(agentIds)) return null;
  const constraints = groups.map((group) => group.flatMap((each) => constraintOf(each) ?? []));
  if (constraints.flat().length < groups.flat().length) return null;
  return {
    needs: {
      ...(constraints.length > 0 && { constraints }),
      ...(agentIds !== undefined && { agentIds: agentIds.filter(isString).map((id) => asId<AgentId>(id)) }),
      ...(Array.isArray(networks) && { networks: networks.filter(isString).slice(0, DEMAND_NAMES_MAX) }),
      ...(Array.isArray(json.containerImages) && {
        containerImages: json.containerImages.filter(isString).slice(0, DEMAND_NAMES_MAX),
      }),
      ...(Array.isArray(acceptedRoles) && { acceptedRoles: acceptedRoles.filter(isString) }),
      ...(typeof leadSeconds === "number" && leadSeconds > 0 && { maintenanceLeadMs: leadSeconds * 1_000 }),
      ...(json.usesGpuReserve === true && { usesGpuReserve: true }),
    },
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
