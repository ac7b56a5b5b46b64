// Parses request JSON into edits of the desired state, and renders definitions as Marathon does. All functions are
// pure.

export { type ChangeAppOptions, changeApp, changeApps, createApp } from "./app-edits.ts";
export { parseBody } from "./body.ts";
export type { Edit, Past } from "./edit.ts";
export { type AppQuery, appFilter } from "./filter.ts";
export { changeGroup, createGroup, patchGroup } from "./group-edits.ts";
export { type Ignored, ignoredOf } from "./ignored.ts";
export { absolutePath } from "./paths.ts";
export { changePod, createPod } from "./pod-edits.ts";
export type { Detail, Refusal, RefusalBody } from "./refusal.ts";
export { remove } from "./remove.ts";
export { type DefinitionSettings, defaultSettings, type Feature } from "./settings.ts";
export { showApp, showPod } from "./show.ts";
export { readShownTree } from "./shown-tree.ts";
