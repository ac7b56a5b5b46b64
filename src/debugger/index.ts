// The time-travel debugger: replay, inspection, expressions, bisection and what-if simulation.
export { settingsText } from "../state/event-kinds/texts.ts";
export { describeEvent } from "./describe.ts";
export * from "./replay.ts";
export { bisect } from "./session/bisect.ts";
export { differencesOf, differenceText, sightOf } from "./session/differences.ts";
export { type Expression, readExpression } from "./session/expression.ts";
export { entriesAfter, entriesUpTo, type Part, type Past, type PastEntry } from "./session/past.ts";
export { type EventTest, findStop, isMeant, namesOne, type Stop } from "./session/stops.ts";
export { FACTS, TABLES, type Table, tableOf, type Value } from "./session/tables.ts";
export { shownEvent } from "./shown-event.ts";
export { mean, type Row } from "./whatif/figures.ts";
export type { OfferHolder } from "./whatif/offers-that-differ.ts";
export { sharesSvg } from "./whatif/svg.ts";
export { type OtherPolicy, type Progress, type WhatifReport, whatif } from "./whatif/whatif.ts";
