// What the holder of a client certificate may do with the Engine API.
import { expect, test, vi } from "vitest";
import { authorize } from "../../../../../src/frameworks/docker/hosting/access.ts";
import { json } from "../../../../../src/frameworks/shared/api/reply.ts";
import { memberOfShop, rightsWith } from "../../support/rights.ts";

const address = "192.0.2.1";

/** The namespace `new` appears with the next refresh. */
function setUp(admission: object) {
  const policies = new Set(["shop"]);
  const [refresh, admitCredential] = [vi.fn(async () => policies.add("new")), vi.fn(async () => admission)];
  const options = {
    gate: { admitCredential },
    namespaces: { current: { policies }, refresh },
    clock: { wallMs: () => 100 },
  } as never;
  const ask = (grant: object | null, access: "view" | "change" = "change") =>
    authorize(
      options,
      {
        address,
        grant: grant && ({ namespace: "shop", expiresAt: 100, credential: "c", ...grant } as never),
      },
      access,
    );
  return { ask, refresh, admitCredential };
}

const admitted = (rights = rightsWith()) => ({ kind: "admitted", rights });

test("the Unix socket has all rights, and a viewer reads redacted values of its namespace only", async () => {
  const rights = memberOfShop("viewer");
  const { ask, admitCredential } = setUp(admitted(rights));
  expect(await ask(null)).toEqual({
    namespace: "",
    principal: null,
    rights: null,
    isRedacted: false,
    address,
  });
  expect(await ask({}, "view")).toEqual({
    namespace: "shop",
    principal: "kim",
    rights,
    isRedacted: true,
    address,
  });
  expect(admitCredential.mock.calls).toEqual([["c", "view", true]]);
  await expect(ask({ namespace: "" }, "view")).rejects.toThrow("(view_services /)");
});

test.each([
  ["", 0],
  ["shop", 0],
  ["new", 1],
])("the namespace '%s' is found after %i refreshes", async (namespace, count) => {
  const { ask, refresh } = setUp(admitted());
  expect(await ask({ namespace })).toMatchObject({ namespace });
  expect(refresh).toHaveBeenCalledTimes(count);
});

test.each([
  [/has expired.*tepui docker context/, 403, { expiresAt: 99 }, admitted()],
  [/Namespace 'gone' does not exist/, 403, { namespace: "gone" }, admitted()],
  [/change_services/, 403, {}, admitted(memberOfShop("viewer"))],
  [/does not allow Docker's API/, 403, {}, admitted(memberOfShop("admin", { unixUser: null }))],
  [/no longer valid/, 403, {}, { reply: json({}, 401) }],
  [/no leader/, 503, {}, { reply: json({ message: "no leader" }, 503) }],
  [/Permission denied/, 403, {}, { reply: { status: 403 } }],
])("refuses a change with %s", async (message, status, grant, admission) => {
  await expect(setUp(admission).ask(grant)).rejects.toMatchObject({
    status,
    message: expect.stringMatching(message),
  });
});
