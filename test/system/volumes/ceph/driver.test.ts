// The real `BlockStorage` against a real Ceph, on one machine and without a cluster.
// Guards: data.
import { join } from "node:path";
import { afterAll, beforeAll, test } from "vitest";
import { createSite, type Site } from "../../../machines/site.ts";
import { startCeph, type TestCeph } from "./ceph.ts";

let site: Site;
let ceph: TestCeph;

beforeAll(async () => {
  site = await createSite("ceph", 0);
  ceph = await startCeph(site.workstation);
});

afterAll(() => site?.destroy());

test.each([
  ["each step on an image can be repeated, and none shrinks it", "images"],
  ["a snapshot keeps its data, and the removal of leftovers spares an operator's snapshot", "snapshots"],
  ["an error is not taken for a missing image, and does not have the key", "errors"],
  ["a fence stops the writes of one client for decades", "fencing"],
  ["a release writes cached data, although another mount namespace has a copy of the mount", "release"],
  ["a file system with errors is mounted again only if a safe check repairs it", "damage"],
  ["a full file system is healthy, and a deleted file frees space in the pool", "space"],
])("%s", async (_, check) => {
  const env = { CEPH_ACCESS: JSON.stringify(ceph.access) };
  await site.workstation.run(
    `'${process.execPath}' '${join(import.meta.dirname, "driver-checks.ts")}' ${check}`,
    { env },
  );
});
