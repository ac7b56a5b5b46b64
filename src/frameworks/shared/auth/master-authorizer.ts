// Sends authorization requests to the leading master, with the client's credential. During a failover, a request waits
// for the new leader.
import type { Output } from "../../../contract/calls/route-request.ts";
import { withoutCertificate } from "../../../http/client.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import { type Identity, identityHeaders, identityTrust } from "../../sdk/identity.ts";
import type { Platform } from "../../sdk/platform.ts";
import { LeaderClient } from "../../sdk/transport/leader-client.ts";
import { VERDICT_TIMEOUT_MS } from "../api/limits.ts";
import type { Authorizer } from "./gate.ts";

type Verdict = Output<"POST /tepui/v1/can-i">;

const PATH = "/tepui/v1/can-i";

/**
 * @param masters `host:port` of each master
 * @param identity this process's own credential
 */
export function createMasterAuthorizer(
  platform: Platform,
  masters: readonly string[],
  identity: Identity = {},
): Authorizer {
  const trust = identityTrust(identity);
  // No client certificate: a request with the client's header must not be authenticated as this process.
  const anonymous = platform.connect(trust && withoutCertificate(trust));
  const authenticated = platform.connect(trust);
  return async ({ authorization, certificate, holder, isOwn = false }, words) => {
    const as = holder === undefined ? certificate : { holder };
    const usesOwn = isOwn || as !== undefined;
    const headers: Readonly<Record<string, string>> = usesOwn
      ? identityHeaders(identity)
      : authorization === undefined
        ? {}
        : { Authorization: authorization };
    const transport = usesOwn ? authenticated : anonymous;
    const body = JSON.stringify({ words, as, withHolder: true });
    const client = new LeaderClient({ masters, headers, transport, platform, timeoutMs: VERDICT_TIMEOUT_MS });
    try {
      const { status, text } = await client.requestText({ method: "POST", path: PATH, body });
      return parseVerdict(status, text, certificate?.name);
    } catch (error) {
      const reason = errorMessage(error);
      return { status: 503, isAllowed: false, reason };
    }
  };
}

/** @param expectedName the principal that the verdict must be about, so that a client never gets the rights of the sender */
function parseVerdict(
  status: number,
  text: string,
  expectedName: string | undefined,
): Awaited<ReturnType<Authorizer>> {
  if (status !== 200) return { status, isAllowed: false, reason: text };
  const { name, role, isAllowed, reason, services, memberships, holder } = JSON.parse(text) as Verdict;
  if (expectedName !== undefined && name !== expectedName && name !== null)
    return {
      status,
      isAllowed: false,
      reason: "the masters' verdict is about another principal",
    };
  const rules = services === undefined ? {} : { services };
  const identity = JSON.stringify([name, role, memberships]);
  const principal =
    typeof name === "string" ? { name, identity, ...(holder === undefined ? {} : { holder }) } : {};
  const member = memberships === undefined ? { role } : { memberships, role };
  return { status, isAllowed: isAllowed === true, reason: String(reason), ...principal, ...rules, ...member };
}
