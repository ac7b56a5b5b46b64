// The diagnosis of one service reads only that service's records.
import { expect, it, vi } from "vitest";
import { inflate } from "../../../../src/frameworks/services/store/codec.ts";
import { diagnoseByName } from "../../../../src/history/views/diagnoses.ts";
import { Lab } from "../../state/queue/lab.ts";

async function recordsParsed(services: number): Promise<number> {
  const lab = new Lab({ cpus: [8, 8], hasStores: true });
  for (let at = 0; at < services; at++)
    lab.putService(`/a/app${at}`, { role: "a", instances: 2, cpus: 0.1, mem: 1 });
  await lab.run(30);
  using parse = vi.spyOn(JSON, "parse");
  expect(diagnoseByName(lab.cluster.state, "/a/app1", inflate)).toMatchObject([{ running: 2 }]);
  return parse.mock.calls.length;
}

it("parses no more records in a cluster with ten times as many services", async () => {
  const few = await recordsParsed(3);
  expect(few).toBeGreaterThan(0);
  expect(await recordsParsed(30)).toBeLessThanOrEqual(few);
});
