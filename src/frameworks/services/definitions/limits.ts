// Limits on definitions.

/** Maximum nesting depth of objects and arrays in a request body. */
export const BODY_DEPTH_MAX = 100;

/** The total size of the config files of one app, pod or job. In base64, they still fit into one store value. */
export const CONFIG_BYTES_MAX = 500 * 1024;
/** The number of config files of one app, pod or job. */
export const CONFIG_FILES_MAX = 100;
