// The records of the HTTP ingress's store. Only the leading services process writes them. Those with a private key are
// encrypted. The others are what `tepui why`, the problem list and the web UI read, at any point in the log.
import { type RecordTypes, recordType } from "../../../runtime/records/codec.ts";
import {
  boolean,
  code,
  constant,
  flag,
  list,
  number,
  record,
  string,
  strings,
} from "../../../runtime/records/schemas.ts";
import type { FailureCause } from "../acme/failure-cause.ts";

export const HTTP_INGRESS_STORE = "http-ingress";
/** The ID of the `account` record with the key that is to replace the current one. */
export const NEXT_KEY = "next";

export interface RouteProblem {
  readonly subject: "route" | "certificate";
  /** `pending` ends by itself. */
  readonly severity: "pending" | "warning" | "critical";
  readonly message: string;
  /** Set if the problem is with an order or a revocation. */
  readonly host?: string;
  /** A proxy can use none of the instances. */
  readonly isUnreachable?: boolean;
}

export interface HostStatus {
  readonly name: string;
  /** When its certificate expires, in wall time. Omitted if the HTTP ingress has none for it. */
  readonly expiresAt?: number;
  /** An order or a revocation that a user has requested is unfinished. The list of problems may be too short to say so. */
  readonly isRenewing?: true;
}

export interface SiteStatus {
  readonly hosts: readonly HostStatus[];
  readonly problems: readonly RouteProblem[];
}

/** A host's ACME orders. An order counts as failed from its start, so that no failover shortens the backoff. */
export interface Orders {
  readonly directory: string;
  /** Empty outside namespaces. */
  readonly namespace: string;
  /** The wall times of the recent orders, oldest first. */
  readonly startedAt: readonly number[];
  /** Since the last success. */
  readonly failures: number;
  /** A digest of the account's key and settings at the last order. */
  readonly accountId?: string;
  readonly error?: string;
  readonly cause?: FailureCause;
  readonly failedAt?: number;
  /** From the server's Retry-After. */
  readonly retryAt?: number;
  /** Whether the latest probe has reached the proxies by this name. */
  readonly isReached?: boolean;
  /** A user has asked for a new certificate. It stays until an order succeeds. */
  readonly isRequested?: true;
  /** Set by a user's request or a probe, until the next order starts. */
  readonly skipsBackoff?: true;
}

/** A chain and its private key from the ACME server. */
export interface Issued {
  readonly directory: string;
  readonly pem: string;
  /** The wall time of the renewal, in the window that the server suggests. */
  readonly renewAt?: number;
  /** That window had ended early, which is how a server reports a revocation. */
  readonly isUrgent?: true;
  /** A user has asked for its revocation. */
  readonly isLeaked?: true;
}

/** A certificate that is no longer in use, and that the server has yet to revoke. */
export interface Revocation {
  readonly host: string;
  readonly directory: string;
  readonly pem: string;
  readonly error?: string;
}

/** The new certificates of a registered domain. */
export interface DomainUse {
  /** The wall time at which its budget is full again. */
  readonly fullAt: number;
  /** Those of the last week. */
  readonly certificates: readonly { readonly namespace: string; readonly at: number }[];
}

export interface IngressRecords {
  /** The private key of the ACME account. */
  account: string;
  /** By host. */
  issued: Issued;
  /** By a digest of the certificate. */
  revocation: Revocation;
  /** By registered domain. */
  domain: DomainUse;
  /** By service: the last usable value of its certificate's secret. */
  provided: string;
  /** By host. */
  orders: Orders;
  /** By service. */
  site: SiteStatus;
  /** The problems of the proxies, which affect all sites. */
  proxies: readonly string[];
}

export const ENCRYPTED_KINDS: ReadonlySet<keyof IngressRecords> = new Set([
  "account",
  "issued",
  "provided",
  "revocation",
]);

const problem = record<RouteProblem>(
  {
    subject: constant("route", "certificate"),
    severity: constant("pending", "warning", "critical"),
    message: string,
  },
  { host: string, isUnreachable: boolean },
);

export const INGRESS_RECORDS: RecordTypes<IngressRecords> = {
  account: recordType(string),
  issued: recordType(
    record<Issued>({ directory: string, pem: string }, { renewAt: number, isUrgent: flag, isLeaked: flag }),
  ),
  revocation: recordType(
    record<Revocation>({ host: string, directory: string, pem: string }, { error: string }),
  ),
  domain: recordType(
    record<DomainUse>(
      { fullAt: number, certificates: list(record({ namespace: string, at: number }, {})) },
      {},
    ),
  ),
  provided: recordType(string),
  orders: recordType(
    record<Orders>(
      { directory: string, namespace: string, startedAt: list(number), failures: number },
      {
        accountId: string,
        error: string,
        cause: code(),
        failedAt: number,
        retryAt: number,
        isReached: boolean,
        isRequested: flag,
        skipsBackoff: flag,
      },
    ),
  ),
  site: recordType(
    record<SiteStatus>(
      {
        hosts: list(record<HostStatus>({ name: string }, { expiresAt: number, isRenewing: flag })),
        problems: list(problem),
      },
      {},
    ),
  ),
  proxies: recordType(strings),
};
