import { expect, test } from "vitest";
import { insecureWarning } from "../../../../src/host/auth/insecure-warning.ts";

const unauthenticated = { readonly: false, readwrite: false };

test.each([
  ["0.0.0.0", unauthenticated, "anyone who can reach it may do everything"],
  ["::", { ...unauthenticated, readwrite: true }, "without authentication (readonly)"],
  ["10.0.0.1", { readonly: true, readwrite: true }, null],
  ["127.0.0.1", unauthenticated, null],
  ["127.1.2.3", unauthenticated, null],
  ["::1", unauthenticated, null],
  ["localhost", unauthenticated, null],
])("a server on %s that requires authentication for %j", (listenHost, requiresAuthentication, expected) => {
  const warning = insecureWarning({
    daemon: "master",
    listenHost,
    requiresAuthentication,
    authFlag: "--credentials",
  });
  if (expected === null) expect(warning).toBeNull();
  else expect(warning).toContain(expected);
});
