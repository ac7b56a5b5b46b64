/** Whether the value is an object other than null or an array. Class instances, such as a Uint8Array, count. */
export function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/** As `isObject`, for decoded messages, in which a Uint8Array is a bytes field and not a nested message. */
export function isMessageObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return isObject(value) && !(value instanceof Uint8Array);
}

export function isNonEmptyString(value: unknown): value is string {
  return typeof value === "string" && value !== "";
}

export function isString(value: unknown): value is string {
  return typeof value === "string";
}
