// Error responses of Marathon's REST API: an HTTP status and a body with a message and optional per-field details.

export interface Rejection {
  readonly kind: "rejected";
  readonly status: 400 | 403 | 404 | 409 | 412 | 422 | 500 | 503;
  /** Sent verbatim. */
  readonly body: RejectionBody;
}

export interface RejectionBody {
  readonly message: string;
  readonly details?: string | readonly Detail[];
  /** The request would succeed with `dropVolumes=true`. */
  readonly dropsVolumes?: true;
}

export interface Detail {
  /** For example, `/container/volumes(0)/mode`. */
  readonly path: string;
  readonly errors: readonly string[];
}

export function createRejection(
  status: Rejection["status"],
  message: string,
  details?: RejectionBody["details"],
): Rejection {
  return { kind: "rejected", status, body: { message, ...(details === undefined ? {} : { details }) } };
}

/** Names the service or job that an error is about, in a request with several. A client shows only the details, if there are any. */
export function rejectionOfPart(name: string, { status, body }: Rejection): Rejection {
  const { details } = body;
  const named = typeof details === "object" && {
    details: details.map((each) => ({ ...each, path: each.path === "/" ? name : `${name}: ${each.path}` })),
  };
  return { kind: "rejected", status, body: { ...body, message: `${name}: ${body.message}`, ...named } };
}
