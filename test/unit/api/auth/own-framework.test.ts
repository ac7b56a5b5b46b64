import { expect, test } from "vitest";
import { findDenial } from "../../../../src/access/gate.ts";
import { authorizeOwnFramework } from "../../../../src/api/auth/own-framework.ts";
import { frameworkSpec } from "../../state/support/cluster.ts";

test("a namespace's token reaches its principal's framework only in that namespace", () => {
  const gate = { authorize: (...args: [never, never]) => findDenial(null, ...args) } as never;
  const memberships = [{ namespace: "shop", role: "developer" }] as const;
  const token = { name: "ci", role: "member", tokenNamespace: "shop", memberships } as const;
  const isAllowed = (roles: string[]) => {
    const spec = frameworkSpec({ principal: "ci", roles: roles as never });
    return authorizeOwnFramework(gate, token, { id: "f", spec } as never) === null;
  };
  expect([["shop/batch"], ["bank"], []].map(isAllowed)).toEqual([true, false, false]);
});
