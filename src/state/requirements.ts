// Supplies the allocator with frameworks' per-role requirements and agents' attributes. They are read from the state,
// so a restored state allocates identically.
import type {
  AgentFacts,
  AllocateOptions,
  ConstraintCache,
  Minimum,
  RequirementsSource,
  RoleConstraints,
} from "../allocator/index.ts";
import type { AgentId, FrameworkId, RoleName } from "../kernel/ids.ts";
import type { AgentSpec, ClusterState, Framework } from "./model.ts";

/**
 * Returns the options for an allocation cycle: the logged policy and the frameworks' requirements. The random seed is
 * derived from the offer count, so it is reproducible from the log and changes after each cycle that makes offers.
 */
export function allocateOptions(state: ClusterState, cache?: ConstraintCache): AllocateOptions {
  return {
    ...state.policy,
    seed: `${state.clusterId}-O${state.minted.offers}`,
    outstanding: () => state.offers.values(),
    requirements: {
      requirementsOf: requirementsIn(state),
      factsOf: (agentId) => factsOf(state, agentId),
      ...(cache === undefined ? {} : { cache }),
    },
  };
}

/** Indexed by role, because a framework may have thousands of roles. */
interface Asked {
  readonly constraints: ReadonlyMap<RoleName, RoleConstraints>;
  readonly minimums: ReadonlyMap<RoleName, Minimum>;
}

/** Caches each framework's requirements on first use. Valid only while the state is unchanged. */
function requirementsIn(state: ClusterState): RequirementsSource["requirementsOf"] {
  const known = new Map<FrameworkId, Asked>();
  return (frameworkId, role) => {
    const asked = known.get(frameworkId) ?? askedBy(state.frameworks.get(frameworkId));
    known.set(frameworkId, asked);
    const constraints = asked.constraints.get(role) ?? null;
    const minimum = asked.minimums.get(role) ?? null;
    return constraints === null && minimum === null ? null : { constraints, minimum };
  };
}

function askedBy(framework: Framework | undefined): Asked {
  const { offerConstraints = [], spec } = framework ?? {};
  return {
    constraints: new Map(offerConstraints.map(({ role, constraints }) => [role, constraints])),
    minimums: new Map(spec?.minimums?.map(({ role, minimum }) => [role, minimum])),
  };
}

function factsOf(state: ClusterState, agentId: AgentId): AgentFacts {
  const spec = state.agents.get(agentId)?.spec;
  return spec?.facts ?? factsFromTexts(spec);
}

/** For agents that registered under an older version: treats all attributes as text. */
function factsFromTexts(spec: AgentSpec | undefined): AgentFacts {
  const attributes = Object.entries(spec?.attributes ?? {}).map(([name, text]) => ({ name, text }));
  return { hostname: spec?.hostname ?? "", region: null, zone: null, attributes };
}
