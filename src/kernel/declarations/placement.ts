// The label in which a framework declares where a task may run. Its value is the JSON of the SDK's `TaskPlacement`.
export const PLACEMENT_LABEL = "TEPUI_PLACEMENT";
