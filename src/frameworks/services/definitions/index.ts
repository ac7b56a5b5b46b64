// Parses request JSON into edits of the desired state, and renders definitions as Marathon does. All functions are
// pure.

export { type ChangeAppOptions, changeApp, changeApps, createApp } from "./edits/app.ts";
export type { Edit, VersionHistory } from "./edits/edit.ts";
export { changeGroup, createGroup, patchGroup } from "./edits/group.ts";
export { changePod, createPod } from "./edits/pod.ts";
export { remove } from "./edits/remove.ts";
export { type AppQuery, appFilter } from "./filter.ts";
export { parseGroupTree } from "./parse-group-tree.ts";
export { renderAppDefinition, renderPodDefinition } from "./render.ts";
export { type DefinitionSettings, defaultSettings, type Feature } from "./settings.ts";
