// Conditional requests for long responses.
import { expect, it } from "vitest";
import { sendRequest, subscribe } from "../support/client.ts";
import { startApi } from "../support/fixture.ts";

it("a matching ETag gets a 304 without a body, and a change produces a new ETag", async () => {
  const { port } = await startApi();
  const first = await sendRequest(port, { path: "/state" });
  const tag = String(first.headers.etag);
  expect(tag).toMatch(/^W\/"[\w-]+"$/);
  for (const known of [tag, `"other", ${tag}`]) {
    const again = await sendRequest(port, { path: "/state", headers: { "If-None-Match": known } });
    expect([again.status, again.text, again.headers.etag]).toEqual([304, "", tag]);
  }
  await subscribe(port, { user: "nobody", name: "f" });
  const changed = await sendRequest(port, {
    path: "/state",
    headers: { "If-None-Match": tag, "Accept-Encoding": "gzip" },
  });
  expect(changed.status).toBe(200);
  expect(changed.headers.etag).not.toBe(tag);
});
