// Per-role framework requirements (offer constraints and minimum allocatable resources), and how a cycle obtains them.
import type { AgentId, FrameworkId, RoleName } from "../../kernel/ids.ts";
import type { AgentProperties, RoleConstraints } from "../../placement/constraints/model.ts";
import type { ConstraintCache } from "./cache.ts";

/**
 * Alternatives, of which an offer must contain at least one, in thousandths by scalar name. An empty list means no
 * minimum.
 */
export type MinAllocatable = readonly Readonly<Record<string, number>>[];

/** A framework's requirements in one role. Immutable: caches detect changes by object identity. */
export interface Requirements {
  readonly constraints: RoleConstraints | null;
  /** Overrides the cluster-wide minimum. An empty list means no minimum. */
  readonly minimum: MinAllocatable | null;
}

/** Provides a cycle with framework requirements and agent properties. */
export interface RequirementsSource {
  /** Returns null if the framework has no requirements in this role. */
  requirementsOf(frameworkId: FrameworkId, role: RoleName): Requirements | null;
  propertiesOf(agentId: AgentId): AgentProperties;
  /** Reused across cycles. Without a cache, every cycle evaluates all constraints again. */
  readonly cache?: ConstraintCache;
}
