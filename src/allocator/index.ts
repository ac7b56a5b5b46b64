// The allocator: pure, deterministic, hierarchical DRF over roles and frameworks. The state module owns an
// AllocatorState and updates it through these functions; `allocate` reads it and returns the offers to make. Time and
// ids are passed in.
export {
  addAgent,
  allocatedOn,
  allocateTo,
  availableOn,
  canAddToTotals,
  recoverResources,
  removeAgent,
  setAgentActive,
  setAgentRemote,
  trackAllocation,
  updateAgent,
} from "./agents.ts";
export { allocate, DEFAULT_MINIMUM } from "./allocate.ts";
export { checkAllocator } from "./check.ts";
export type {
  AgentProperties,
  AttributeConstraint,
  Predicate,
  RoleConstraints,
  Selector,
} from "./constraints/model.ts";
export { DEFAULT_REGEX_LIMITS, type RegexLimits, validateRegex } from "./constraints/regex.ts";
export { ConstraintCache } from "./constraints/verdicts.ts";
export {
  type ConversionType,
  containsWhole,
  conversionsOf,
  type ResourceConversion,
} from "./conversions.ts";
export { nextFilterExpiry } from "./expiries.ts";
export { type AgentVerdict, type Explanation, explain } from "./explain.ts";
export { addFilter, clearFilters, clearFiltersOfAgent, expireFilters } from "./filters.ts";
export {
  addFramework,
  hasFrameworks,
  removeFramework,
  revive,
  setFrameworkActive,
  setWeight,
  suppress,
  updateFramework,
} from "./frameworks.ts";
export { SHARED_COPIES_MAX, WEIGHT_MILLIS_DEFAULT, WEIGHT_MILLIS_MAX } from "./limits.ts";
export {
  type AllocateOptions,
  type Allocation,
  type AllocatorState,
  createAllocatorState,
  type FrameworkSettings,
  type OfferRules,
  type OutstandingOffer,
  type Quota,
  type Sorter,
} from "./model.ts";
export { quotaCharges, setQuota } from "./quota.ts";
export { QuotaPlan } from "./quota-plan.ts";
export type { MinAllocatable, Requirements, RequirementsSource } from "./requirements.ts";
export { makeResources, type ResourcePart, toMillis } from "./resource-parts.ts";
export {
  formatMillis,
  formatResources,
  formatResourcesTruncated,
  parseMillis,
  parseResources,
} from "./resource-text.ts";
export {
  add,
  contains,
  equal,
  isEmpty,
  NO_RESOURCES,
  type Resources,
  scalarOf,
  subtract,
  sum,
  without,
} from "./resources.ts";
export { withAncestors } from "./role-tree.ts";
export { addSharedOnce, copiesIn, exclusiveOf, hasResource, sharedOf, withoutExclusive } from "./shared.ts";
export { allocatedOf, dominantShare, totals } from "./shares.ts";
export { SlicedCycles } from "./sliced-cycles.ts";
export { restartWaitTimer, setWaitTracking, startWaitTimers } from "./waiting.ts";
