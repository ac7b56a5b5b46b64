// Limits on definitions.

/** Maximum nesting depth of objects and arrays in a request body. */
export const BODY_DEPTH_MAX = 100;

/** The work of omitting a definition's defaults: its size times the fields tried. Further fields stay as they are. */
export const OMIT_DEFAULTS_CHARACTERS_MAX = 2_000_000;

/** The total size of the config files of one app, pod or job. In base64, they still fit into one store value. */
export const CONFIG_BYTES_MAX = 500 * 1024;
/** The number of config files of one app, pod or job. */
export const CONFIG_FILES_MAX = 100;

/** The placement constraints of one app, pod or job. Each is evaluated for every offer. */
export const PLACEMENT_CONSTRAINTS_MAX = 100;
