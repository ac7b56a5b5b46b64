// The cause of a failed request to the ACME server, which is stored with the order.

/** `validation`: the server did not get the response to its challenge. `unavailable`: the error is temporary. */
export type FailureCause = "validation" | "contact" | "account" | "unavailable" | "other";
