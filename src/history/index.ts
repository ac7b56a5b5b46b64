// Indexed access to the cluster's state at any point in its log, for the web UI, the CLI and other tools.
export { type Answer, answer, type Question, type Words } from "./answers.ts";
export { anchorOf, Follower } from "./follower.ts";
export { Historian } from "./historian.ts";
export { type News, NewsDesk } from "./news.ts";
export { Shelf, type ShelvedStretch } from "./shelf.ts";
export type { LoggedEntry } from "./stretch.ts";
export { diagnosesOf } from "./views/diagnoses.ts";
export { KEEPERS, keptWaiter, needsText, type Waiter } from "./views/waiting.ts";
