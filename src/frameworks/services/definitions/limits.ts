// Limits on definitions.

/** Maximum nesting depth of objects and arrays in a request body. */
export const BODY_DEPTH_MAX = 100;
