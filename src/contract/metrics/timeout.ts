// The `timeout` parameter of `/metrics/snapshot`. All metrics are available immediately, so it is only validated.
const DURATION = /^\d+(\.\d+)?(ns|us|ms|secs|mins|hrs|days|weeks)$/;

/** Returns the validation error, or null. */
export function validateMetricsTimeout(timeout: string | null): string | null {
  if (timeout === null || DURATION.test(timeout.trim())) return null;
  return `Invalid timeout '${timeout}': expecting a number and a unit, such as 5secs.\n`;
}
