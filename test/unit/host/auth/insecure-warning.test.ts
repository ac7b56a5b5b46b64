import { expect, test } from "vitest";
import { insecureWarning } from "../../../../src/host/auth/insecure-warning.ts";

const open = { readonly: false, readwrite: false };

test.each([
  ["0.0.0.0", open, "anyone who can reach it may do everything"],
  ["::", { ...open, readwrite: true }, "without authentication (readonly)"],
  ["10.0.0.1", { readonly: true, readwrite: true }, null],
  ["127.0.0.1", open, null],
  ["127.1.2.3", open, null],
  ["::1", open, null],
  ["localhost", open, null],
])("a server on %s that requires authentication for %j", (listenHost, asks, words) => {
  const said = insecureWarning({ daemon: "master", listenHost, asks, authFlag: "--credentials" });
  if (words === null) expect(said).toBeNull();
  else expect(said).toContain(words);
});
