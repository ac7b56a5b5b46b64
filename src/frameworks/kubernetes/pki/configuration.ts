// The framework's response to an executor's `hello`. It needs no state, so a new leader renews nothing needlessly.
import { createHash } from "node:crypto";
import type { Logger } from "../../../kernel/ports.ts";
import type { ClusterSpec } from "../model.ts";
import type { Addresses, Configure, ExecutorKind, Hello } from "../protocol.ts";
import { issueFiles, planFiles } from "./executor-files.ts";
import { CA_WARNING_DAYS, CLOCK_SKEW_MS_MAX, DAY_MS, EXECUTOR_RENEWAL_DAYS } from "./limits.ts";
import { caExpiryOf, type Pki } from "./pki.ts";

const DIGEST_LENGTH = 16;

export interface ConfigurationContext extends Omit<Addresses, "kind"> {
  readonly pki: Pki;
  readonly spec: ClusterSpec;
  readonly logger: Logger;
  /** Wall time. */
  readonly nowMs: number;
}

/**
 * Returns `configure` if the executor needs certificates, and otherwise only the current addresses.
 * @param executor the sender's kind and its agent's hostname, from the framework's state and not from `hello`
 */
export async function configurationFor(
  { pki, spec, gateway, apiServers, logger, nowMs }: ConfigurationContext,
  executor: { readonly kind: ExecutorKind; readonly hostname: string },
  hello: Pick<Hello, "addresses" | "revision">,
): Promise<Configure | Addresses> {
  const plan = planFiles(pki, spec, executor, hello.addresses);
  const etcdServers = executor.kind === "control-plane" ? spec.etcd?.servers : undefined;
  const digest = digestOf([plan, etcdServers]);
  if (isCurrent(hello.revision, digest, nowMs)) return { kind: "addresses", gateway, apiServers };
  const expiresAtMs = caExpiryOf(pki);
  if (expiresAtMs - nowMs < CA_WARNING_DAYS * DAY_MS)
    logger.warn("the Kubernetes cluster's CA expires; move its workloads to a new cluster before then", {
      cluster: spec.name,
      expiresAt: new Date(expiresAtMs).toISOString(),
    });
  return {
    kind: "configure",
    revision: `${Math.floor(nowMs)}-${digest}`,
    files: await issueFiles(plan, nowMs),
    gateway,
    apiServers,
    ...(etcdServers === undefined ? {} : { etcdServers }),
  };
}

/** A revision is the time of issue and a digest of what was issued. */
function isCurrent(revision: string | null, digest: string, nowMs: number): boolean {
  const [issuedAt, issuedDigest] = revision?.split("-") ?? [];
  const ageMs = nowMs - Number(issuedAt);
  // A certificate from a leader whose clock was far ahead is not valid yet.
  return issuedDigest === digest && ageMs > -CLOCK_SKEW_MS_MAX && ageMs < EXECUTOR_RENEWAL_DAYS * DAY_MS;
}

function digestOf(value: unknown): string {
  return createHash("sha256").update(JSON.stringify(value)).digest("hex").slice(0, DIGEST_LENGTH);
}
