// Parses request JSON into edits of the desired state, and renders definitions as Marathon does. All functions are
// pure.

export { type ChangeAppOptions, changeApp, changeApps, createApp } from "./app-edits.ts";
export { parseBody } from "./body.ts";
export type { Edit, VersionHistory } from "./edit.ts";
export { type AppQuery, appFilter } from "./filter.ts";
export { changeGroup, createGroup, patchGroup } from "./group-edits.ts";
export { type FieldWarning, toFieldWarnings } from "./ignored.ts";
export { absolutePath } from "./paths.ts";
export { changePod, createPod } from "./pod-edits.ts";
export type { Detail, Rejection, RejectionBody } from "./refusal.ts";
export { remove } from "./remove.ts";
export { type DefinitionSettings, defaultSettings, type Feature } from "./settings.ts";
export { renderAppDefinition, renderPodDefinition } from "./show.ts";
export { parseGroupTree } from "./shown-tree.ts";
