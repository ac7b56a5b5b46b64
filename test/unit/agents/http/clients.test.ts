// How an agent admits a client, and for how long it keeps that client's stream open.
import { expect, test, vi } from "vitest";
import type { AuthenticationResult } from "../../../../src/access/gate.ts";
import type { Principal } from "../../../../src/access/principal.ts";
import { type AgentAccess, authenticate, watchClient } from "../../../../src/agents/http/auth.ts";

const KIM: Principal = { name: "kim", role: "operator" };
const JWT = { kind: "bearer", token: "jwt" };
const REFUSED: AuthenticationResult = { isAccepted: false, denial: { status: 401, text: "no" } };
const requestWith = (authorization?: string) => ({ headers: { authorization }, socket: {} }) as never;

function accessOf(more: Partial<AgentAccess> = {}) {
  const admit = vi.fn<AgentAccess["admit"]>(() => ({ isAccepted: true, principal: KIM }));
  return {
    requiresAuthentication: { readonly: false, readwrite: true, executor: true },
    acls: () => null,
    ...more,
    admit,
  };
}

function watches(
  access: AgentAccess,
  principal: Principal,
  authorization?: string,
  worksWithoutMasters = false,
) {
  const found: { hasEnded: () => unknown; survivesOutage: boolean }[] = [];
  const watch = (_: unknown, hasEnded: () => unknown, survivesOutage: boolean) =>
    found.push({ hasEnded, survivesOutage });
  watchClient(
    access,
    { watch } as never,
    { req: requestWith(authorization) } as never,
    principal,
    () => worksWithoutMasters,
  );
  return found;
}

test.each([
  ["readwrite", false, JWT, true],
  ["readonly", false, JWT, false],
  ["readwrite", true, "missing", false],
  ["executor", true, JWT, false],
] as const)("in the realm %s, public %s, it checks %j", async (realm, isPublic, credential, isRequired) => {
  const access = accessOf();
  const client = await authenticate(access, requestWith("Bearer jwt"), realm, isPublic, Boolean);
  expect(client).toMatchObject({ value: { principal: KIM, requiresExecutorTokens: true } });
  expect(access.admit).toHaveBeenCalledWith(credential, isRequired, Boolean, false);
});

test("a refusal has a challenge, and an outage of the masters admits nobody", async () => {
  const access = accessOf();
  access.admit.mockReturnValueOnce(REFUSED).mockRejectedValueOnce(new Error("timeout"));
  const attempt = () => authenticate(access, requestWith(), "executor", false, Boolean);
  const challenge = 'Basic realm="mesos-agent-executor", Bearer realm="mesos-agent-executor"';
  expect(await attempt()).toMatchObject({ error: { status: 401, challenge } });
  expect(await attempt()).toMatchObject({
    error: { status: 503, text: expect.stringContaining("no master is reachable") },
  });
});

test.each([
  [{}, undefined, false, []],
  [{ executor: {} as never }, "Bearer jwt", false, []],
  [{}, "Bearer jwt", false, [false]],
  [{}, "Bearer jwt", true, [true]],
  [{ holder: "h" }, undefined, true, [true]],
  [{ holder: "h" }, "Bearer jwt", false, [false, true]],
])("which checks watch the stream of %j with %s", (more, authorization, isExempt, expected) => {
  expect(
    watches(accessOf(), { ...KIM, ...more }, authorization, isExempt).map(
      ({ survivesOutage }) => survivesOutage,
    ),
  ).toEqual(expected);
});

test("a stream ends when its holder is revoked, or its credential is refused or gets another role", async () => {
  const access = accessOf({ isRevoked: async () => true });
  const [holder, credential] = watches(access, { ...KIM, holder: "h" }, "Bearer jwt");
  expect([await holder?.hasEnded(), await credential?.hasEnded()]).toEqual([true, false]);
  expect(access.admit).toHaveBeenCalledWith(JWT, true, expect.any(Function));
  for (const result of [
    REFUSED,
    { isAccepted: true, principal: { name: "kim" } },
    { isAccepted: true, principal: null },
  ] as const) {
    access.admit.mockReturnValue(result);
    expect(await credential?.hasEnded()).toBe(true);
  }
  expect(watches(accessOf(), { ...KIM, holder: "h" })[0]?.hasEnded()).toBe(false);
});
