// The allocator: pure, deterministic, hierarchical DRF over roles and frameworks. The state module owns an
// AllocatorState and updates it through these functions; `allocate` reads it and returns the offers to make. Time and
// ids are passed in.

export type {
  AgentProperties,
  AttributeConstraint,
  Predicate,
  RoleConstraints,
  Selector,
} from "../placement/constraints/model.ts";
export {
  DEFAULT_REGEX_LIMITS,
  RegexCache,
  type RegexLimits,
  validateRegex,
} from "../placement/constraints/regex.ts";
export { isInRoleSubtree, isPlain, parseMeta } from "../placement/resources/metadata.ts";
export {
  add,
  contains,
  equal,
  isEmpty,
  multiply,
  NO_RESOURCES,
  type Resources,
  scalarOf,
  subtract,
  sum,
  without,
} from "../placement/resources/resources.ts";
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
export { isEligible } from "./capabilities.ts";
export { ConstraintCache } from "./constraints/cache.ts";
export type { MinAllocatable, Requirements, RequirementsSource } from "./constraints/requirements.ts";
export { allocate, DEFAULT_MINIMUM } from "./cycle/allocate.ts";
export { SlicedCycles } from "./cycle/sliced-cycles.ts";
export { allocatedOf, dominantShare, totals } from "./drf/shares.ts";
export { type AgentVerdict, type Explanation, explain } from "./explain/explain.ts";
export { offerable } from "./filters/blocking.ts";
export { nextFilterExpiry } from "./filters/expiries.ts";
export { addFilter, clearFilters, clearFiltersOfAgent, expireFilters } from "./filters/filters.ts";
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
  type AgentEntry,
  type AllocateOptions,
  type Allocation,
  type AllocatorState,
  createAllocatorState,
  type FrameworkSettings,
  type Hold,
  type Lending,
  type OfferGate,
  type OfferRules,
  type OfferSampler,
  type OutstandingOffer,
  type Quota,
  type Sorter,
} from "./model.ts";
export { restartWaitTimer, setWaitTracking, startWaitTimers } from "./optimistic/waiting.ts";
export { QuotaPlan } from "./quota/plan.ts";
export { consumedQuota, quotaCharges, setQuota } from "./quota/quota.ts";
export {
  type ConversionType,
  containsWhole,
  conversionsOf,
  type ResourceConversion,
} from "./resources/conversions.ts";
export {
  addSharedOnce,
  copiesIn,
  exclusiveOf,
  hasResource,
  sharedOf,
  withoutExclusive,
} from "./resources/shared.ts";
export {
  formatMillis,
  formatResources,
  formatResourcesTruncated,
  parseMillis,
  parseResources,
} from "./resources/text.ts";
export { makeResources, type ResourcePart, toMillis } from "./resources/validate.ts";
export { parentOf, withAncestors } from "./role-tree.ts";
