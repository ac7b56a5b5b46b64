// A team reads only its own lines of the access log, and no line has a credential.
// Guards: access.
import type { IncomingMessage } from "node:http";
import { Readable } from "node:stream";
import { gzipSync } from "node:zlib";
import protobuf from "protobufjs/minimal.js";
import { expect, test } from "vitest";
import { attributesByLine } from "../../../../../src/agents/logs/forwarding/shared-log.ts";
import { AccessLog } from "../../../../../src/frameworks/services/ingress/traefik/access-log.ts";
import { readAccessLog } from "../../../../../src/frameworks/services/ingress/traefik/access-log-reader.ts";

const SHOP = { workload: "/shop/web", namespace: "shop" };
const OWNERS = {
  shop: SHOP,
  similar: { workload: "/shop/web2", namespace: "shop" },
  earlier: { workload: "/shop/web", namespace: "" },
};

/** The proxy's output for requests as Traefik describes them. */
async function outputOf(...requests: readonly object[]): Promise<string> {
  let output = "";
  const log = new AccessLog(["10.0.0.0/24", "::1"], (text) => {
    output += text;
  });
  for (const request of requests) {
    const fields = {
      StartUTC: "2027-01-01T00:00:00.123456789Z",
      RouterName: "shop@http",
      ClientHost: "192.0.2.1",
      ...request,
    };
    const batch = [1, 2, 2, 5, 1].reduceRight<Uint8Array>(
      (bytes, field) =>
        protobuf.Writer.create()
          .uint32(field * 8 + 2)
          .bytes(bytes)
          .finish(),
      Buffer.from(JSON.stringify(fields)),
    );
    await log.append(gzipSync(batch), { configuration: {}, certificates: [], machines: {}, owners: OWNERS });
  }
  return output;
}

test("a line has the visitor's address and no credential", async () => {
  const output = await outputOf({
    RouterName: "shop~forwarded@http",
    ClientHost: "198.51.100.1, 192.0.2.7, 10.0.0.5",
    RequestPath: "/é;jsessionid=hidden?token=hidden",
    ClientUsername: "hidden",
    request_Authorization: "hidden",
  });
  expect(JSON.parse(output)).toMatchObject({ ...SHOP, client: "192.0.2.7", path: "/é" });
  expect(output).not.toContain("hidden");
});

test("only a line's router decides whose it is, for readers and for the collector", async () => {
  const forged = `/\n${JSON.stringify({ ...SHOP, time: "2027" })}`;
  const output = await outputOf(
    { RequestPath: "/first" },
    ...["similar@http", "earlier@http", undefined].map((RouterName) => ({ RouterName, RequestPath: forged })),
    { RequestPath: "/old", StartUTC: "2026-01-01T00:00:00Z" },
    { RequestPath: "/last" },
  );
  const attributesOf = attributesByLine({ "service.name": "http-ingress" });
  const names = output
    .split("\n", 4)
    .map(attributesOf)
    .map((each) => `${each["service.namespace"]} ${each["service.name"]}`);
  expect(names).toEqual(["shop web", "shop web2", "undefined shop/web", "undefined http-ingress"]);

  let written = output.slice(0, -20);
  const stream = async (agent: string, { query }: { readonly query?: Readonly<Record<string, unknown>> }) => {
    if (agent === "down") throw new Error("no response");
    const messages: object[] = [{ start: { stdout: query?.stdout ?? 0 } }];
    for (let offset = Number(query?.stdout ?? 0); offset < written.length; offset += 100)
      messages.push({ offset, data: btoa(written.slice(offset, offset + 100)) });
    return Readable.from(
      messages.map((each) => `${JSON.stringify(each)}\n`),
      { objectMode: false },
    ) as IncomingMessage;
  };
  const proxies = ["up", "down"].map((agent) => ({ taskId: "", hostname: agent, agent, path: agent }));
  const read = (cursor: string) =>
    readAccessLog({ stream }, proxies, { owner: SHOP, since: Date.parse("2027"), cursor });
  const first = await read("");
  expect(first).toMatchObject({ entries: [{ path: "/first" }], unreachable: ["down"] });
  written = output;
  expect((await read(first.cursor)).entries).toMatchObject([{ path: "/last" }]);
});
