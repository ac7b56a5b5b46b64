// The authenticated client of an Engine API request.
import type { Rights } from "../../shared/auth/rights.ts";

export interface Caller {
  /** The only namespace that the request sees; "" outside namespaces. */
  readonly namespace: string;
  /** Null on a cluster without authentication. */
  readonly principal: string | null;
  /** Null if everything is allowed. */
  readonly rights: Rights | null;
  /** A viewer of the namespace, who gets no confidential values such as environment variables. */
  readonly isRedacted: boolean;
  /** The client's IP address. Null on the Unix socket. */
  readonly address: string | null;
}
