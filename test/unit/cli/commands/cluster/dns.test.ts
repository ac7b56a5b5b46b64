// The output of `tepui dns ls`.
import { expect, test } from "vitest";
import { dnsTable, toDnsRows } from "../../../../../src/cli/commands/cluster/dns.ts";

const record = (name: string, host: string) =>
  ({ name: `${name}.mesos.`, host, rtype: host.includes(":") ? "SRV" : "A" }) as const;

test("groups instances by name, with their ports", () => {
  const instance = (hash: string, ip: string, port: number) => ({
    records: [
      record("web.marathon", ip),
      record(`web-${hash}.marathon`, ip),
      record("_web._tcp.marathon", `web-${hash}.marathon.mesos.:${port}`),
      record("_web._tcp.marathon.slave", `web-${hash}.marathon.slave.mesos.:9`),
    ],
  });
  const unhealthy = { records: [record("api-abc.marathon", "10.0.0.3")] };
  const tasks = [instance("a", "10.0.0.2", 31_001), instance("b", "10.0.0.1", 31_000), unhealthy];
  const rows = toDnsRows({ frameworks: [{ tasks }] });
  expect(rows).toEqual([
    { name: "api-abc.marathon.mesos", places: ["10.0.0.3"] },
    { name: "web.marathon.mesos", places: ["10.0.0.1:31000", "10.0.0.2:31001"] },
  ]);
  expect(dnsTable(rows)[2]).toBe("web.marathon.mesos      10.0.0.1:31000, 10.0.0.2:31001");
});
