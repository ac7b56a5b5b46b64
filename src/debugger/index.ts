// The time-travel debugger: replay, inspection, expressions, bisection and what-if simulation.
export { settingsText } from "../state/event-kinds/texts.ts";
export { describeEvent } from "./describe.ts";
export * from "./replay.ts";
export { bisect } from "./session/bisect.ts";
export { diffSummaries, formatDifference, summarizeState } from "./session/differences.ts";
export { type Expression, parseExpression } from "./session/expression.ts";
export {
  type DebugLog,
  type DebugSegment,
  entriesAfter,
  entriesUpTo,
  type IndexedEntry,
} from "./session/past.ts";
export {
  type Breakpoint,
  type EventFilter,
  findBreakpointHit,
  matchesEvent,
  mentionsAnyId,
} from "./session/stops.ts";
export { CLUSTER_VARIABLES, findTableBySingular, TABLES, type Table, type Value } from "./session/tables.ts";
export { toWallClockEvent } from "./shown-event.ts";
export { mean, type StatsRow } from "./whatif/figures.ts";
export type { OfferHolder } from "./whatif/offers-that-differ.ts";
export { renderSharesSvg } from "./whatif/svg.ts";
export { type PolicyOverride, type Progress, type WhatifReport, whatif } from "./whatif/whatif.ts";
