// An upgraded agent finds its Ceph mounts and its fetcher cache by this digest.
import { expect, test } from "vitest";
import { pathDigest } from "../../../src/files/path-digest.ts";

test.each(["/var/lib/tepui/agent", "/var/lib//tepui/agent/"])("the digest of %s never changes", (path) => {
  expect(pathDigest(path)).toBe("612034be6834");
});
