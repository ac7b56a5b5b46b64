// Compression of responses: negotiation, the size threshold, and equality with the uncompressed body.
import { gunzipSync } from "node:zlib";
import { expect, it } from "vitest";
import { shouldGzip } from "../../../../src/http/gzip.ts";
import { sendRequest } from "../support/client.ts";
import { startApi } from "../support/fixture.ts";

const FLAGS = Object.fromEntries(Array.from({ length: 5_000 }, (_, i) => [`flag_${i}`, "some value"]));
const GZIP = { "Accept-Encoding": "gzip, deflate" };

it.each([
  [undefined, false],
  ["", false],
  ["identity", false],
  ["GZIP;q=0.5", true],
  ["deflate, x-gzip", true],
  ["*", true],
  ["gzip;q=0", false],
  ["gzip; q=0.000, *", false],
])("%s accepts gzip: %s", (acceptEncoding, expected) => {
  expect(shouldGzip(1_024, acceptEncoding)).toBe(expected);
  expect(shouldGzip(1_023, acceptEncoding)).toBe(false);
});

it("compresses long responses on request, whether they are sent at once or in pieces", async () => {
  const { port } = await startApi({}, undefined, { flags: FLAGS });
  for (const path of ["/help", "/flags", "/state"]) {
    const plain = await sendRequest(port, { path });
    const both = await Promise.all([1, 2].map(() => sendRequest(port, { path, headers: GZIP })));
    for (const { headers, body } of both) {
      expect([headers["content-encoding"], headers["content-length"]]).toEqual(["gzip", `${body.length}`]);
      expect(gunzipSync(body).toString()).toBe(plain.text);
      expect(body.length).toBeLessThan(plain.body.length / 3);
    }
    expect(plain.headers["content-encoding"]).toBeUndefined();
  }
  const short = await sendRequest(port, { path: "/version", headers: GZIP });
  expect(short.headers["content-encoding"]).toBeUndefined();
});
