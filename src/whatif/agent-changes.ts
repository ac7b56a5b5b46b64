// Resolves the agents that a question adds or removes against the agents of the log.
import { agentName } from "../kernel/agents/name.ts";
import type { AgentId } from "../kernel/ids.ts";
import type { Entry } from "../state/codec.ts";
import type { AgentSpec, ClusterState } from "../state/model.ts";
import { ADDED_AGENTS_MAX, KNOWN_NAMES_LISTED_MAX } from "./limits.ts";
import { ScenarioError } from "./replay/context.ts";

export interface AgentQuestion {
  /** `like` is the name, the hostname or the id of an agent. */
  readonly addAgents?: readonly { readonly like: string; readonly count: number }[];
  /** Each is a name, a hostname, an id, `zone=NAME`, `region=NAME` or `ATTRIBUTE=VALUE`. */
  readonly without?: readonly string[];
}

export interface AgentChanges {
  /** A machine has several ids if it has lost its work directory. */
  readonly added: readonly { readonly hostname: string; readonly originals: readonly AgentId[] }[];
  /** With their hostnames. */
  readonly removed: ReadonlyMap<AgentId, string>;
}

type KnownAgent = readonly [AgentId, AgentSpec];

/** @throws ScenarioError */
export function resolveAgents(
  state: ClusterState,
  entries: readonly Entry[],
  { addAgents = [], without = [] }: AgentQuestion,
): AgentChanges {
  const agents = [...state.agents].map(([id, { spec }]): KnownAgent => [id, spec]);
  for (const { events } of entries)
    for (const event of events)
      if (event.kind === "AgentRegistered" || event.kind === "AgentReregistered")
        agents.push([event.agentId, event.spec]);
  if (addAgents.reduce((sum, { count }) => sum + count, 0) > ADDED_AGENTS_MAX)
    throw new ScenarioError(`at most ${ADDED_AGENTS_MAX} agents can be added`);
  const originals = addAgents.flatMap(({ like, count }) =>
    new Array<readonly KnownAgent[]>(count).fill(select(agents, like)),
  );
  return {
    added: originals.map((each, at) => ({
      hostname: `${each[0]?.[1].hostname}-copy${at + 1}`,
      originals: each.map(([id]) => id),
    })),
    removed: new Map(
      without.flatMap((selector) => select(agents, selector)).map(([id, { hostname }]) => [id, hostname]),
    ),
  };
}

function select(agents: readonly KnownAgent[], selector: string): readonly KnownAgent[] {
  const [, key, value = selector.trim()] = /^\s*([^=]+?)\s*=\s*(.*?)\s*$/.exec(selector) ?? [];
  const found = agents.filter(
    ([id, spec]) =>
      id === value || valuesOf(spec, key).some((each) => each.toLowerCase() === value.toLowerCase()),
  );
  if (found.length > 0) return found;
  const known = [...new Set(agents.flatMap(([, spec]) => valuesOf(spec, key)))].sort();
  const names = known.slice(0, KNOWN_NAMES_LISTED_MAX).join(", ") || "none";
  throw new ScenarioError(
    `no agent has the ${key ?? "hostname"} "${value}" in this part of the log; known values: ${names}`,
  );
}

function valuesOf(spec: AgentSpec, key = "agent"): readonly string[] {
  const { hostname, facts, attributes } = spec;
  const name = key.toLowerCase();
  if (name === "hostname") return [hostname];
  if (name === "agent") return [agentName(spec), hostname];
  const ofDomain = name === "zone" || name === "region" ? facts?.[name] : null;
  const value = ofDomain ?? Object.entries(attributes).find(([each]) => each.toLowerCase() === name)?.[1];
  return value === undefined ? [] : [value];
}
