// The response types of the history API. They come from the functions that compute the views.
import type { HistoryViews } from "../../../src/history/handler.ts";

export type View<Path extends keyof HistoryViews> = HistoryViews[Path];
export type RowOf<Path extends keyof HistoryViews> =
  View<Path> extends { readonly rows: readonly (infer Row)[] } ? Row : never;
