// gRPC errors. etcd's client recognizes an error by its exact code and message.
import { ETCD_QUOTA_BYTES_MAX } from "./limits.ts";

export const STATUS = {
  invalidArgument: 3,
  notFound: 5,
  resourceExhausted: 8,
  outOfRange: 11,
  unimplemented: 12,
  internal: 13,
  unavailable: 14,
} as const;

export class GrpcError extends Error {
  readonly code: number;

  constructor(code: number, message: string) {
    super(message);
    this.code = code;
  }
}

const ETCD_ERRORS = {
  emptyKey: [STATUS.invalidArgument, "key is not provided"],
  tooLarge: [STATUS.invalidArgument, "request is too large"],
  compacted: [STATUS.outOfRange, "mvcc: required revision has been compacted"],
  futureRevision: [STATUS.outOfRange, "mvcc: required revision is a future revision"],
  noSpace: [
    STATUS.resourceExhausted,
    // The API server does not treat this error specially, and shows the text to its client.
    `mvcc: database space exceeded: the objects of this Kubernetes have reached ${ETCD_QUOTA_BYTES_MAX / 2 ** 20} MiB (ETCD_QUOTA_BYTES_MAX); delete some of them`,
  ],
  tooManyRequests: [STATUS.resourceExhausted, "too many requests"],
  leaseNotFound: [STATUS.notFound, "requested lease not found"],
  ttlTooLarge: [STATUS.outOfRange, "too large lease TTL"],
  stopped: [STATUS.unavailable, "server stopped"],
} as const;

export function etcdError(name: keyof typeof ETCD_ERRORS): GrpcError {
  const [code, message] = ETCD_ERRORS[name];
  return new GrpcError(code, `etcdserver: ${message}`);
}

export function unsupported(feature: string): GrpcError {
  return new GrpcError(STATUS.unimplemented, `Tepui's etcd adapter does not support ${feature}`);
}

/** @throws GrpcError if one of the fields is set */
export function refuseFields(message: object, call: string, fields: readonly string[]): void {
  for (const [name, value] of Object.entries(message)) {
    const isSet = typeof value === "object" ? value?.length > 0 : Boolean(value);
    if (isSet && fields.includes(name))
      throw unsupported(`${name.replaceAll(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`)} in ${call}`);
  }
}
