// The response types of the history API. They come from the functions that compute the views.
import type { RequestIn, ResponseIn } from "../../../src/contract/calls/route.ts";
import type { HistoryViews } from "../../../src/history/handler.ts";
import type { whatifView } from "../../../src/whatif/report/view.ts";

type Views = HistoryViews & { whatif: ReturnType<typeof whatifView> };

export type ViewPath = RequestIn<Views>;
export type View<Path extends ViewPath> = ResponseIn<Views, Path>;

/** The views that are paginated lists. */
export type ListPath = {
  [Path in keyof Views]: Views[Path] extends { readonly rows: readonly unknown[] } ? Path : never;
}[keyof Views];
export type RowOf<Path extends ViewPath> =
  View<Path> extends { readonly rows: readonly (infer Row)[] } ? Row : never;
