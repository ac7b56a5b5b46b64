// The response types of the history API for the CLI, by the path of a request.
import type { RequestIn, ResponseIn } from "../contract/calls/route.ts";
import type { HistoryViews } from "../history/index.ts";

export type ViewPath = RequestIn<HistoryViews>;
export type View<Path extends ViewPath> = ResponseIn<HistoryViews, Path>;
