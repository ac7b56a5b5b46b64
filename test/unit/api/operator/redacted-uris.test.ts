// Views of executors show their URIs without embedded credentials.
import { expect, test } from "vitest";
import { executorView } from "../../../../src/api/operator/views.ts";
import { asId } from "../../../../src/kernel/ids.ts";

test.each([
  ["https://me:secret@host/a.tgz?secret=1#x", "https://host/a.tgz?…"],
  ["http://me:sec/ret@host/a", "http://host/a"],
  ["https://host/@scope/a", "https://host/@scope/a"],
  ["/a/b@c?d", "/a/b@c?d"],
  ["file:///a/b@c?d", "file:///a/b@c?d"],
])("%s is shown as %s", (value, view) => {
  const wire = { executor_id: { value: "e" }, command: { value: "run", uris: [{ value, cache: true }] } };
  const executor = { id: asId("e"), agentId: asId("a"), resources: [], role: "*", wire } as never;
  expect(executorView(executor, asId("f")).executor_info.command).toEqual({
    value: "run",
    uris: [{ value: view, cache: true }],
  });
});
