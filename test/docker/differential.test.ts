// Runs every case in ./cases against a real dockerd, and against a secured cluster as a namespace's developer.
// Guards: nothing.
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { type Case, runCase } from "./case.ts";
import { CONNECT } from "./cases/sdks.ts";
import { differences } from "./clients/views.ts";
import { type DockerCluster, startDockerCluster } from "./cluster.ts";
import { type ReferenceSite, startReference } from "./reference.ts";

const CASES = join(import.meta.dirname, "cases");
let reference: ReferenceSite;
let cluster: DockerCluster;

beforeAll(async () => {
  reference = await startReference();
  cluster = await startDockerCluster({ masters: 1 });
  await Promise.all([reference, cluster].map(({ client }) => client.run("docker pull busybox")));
});
afterAll(() => Promise.all([reference?.destroy(), cluster?.destroy()]));

test("inspect returns what was requested, and every field that dockerd sends", async () => {
  const script = `${CONNECT}; $PYTHON ${import.meta.dirname}/clients/inspect_all.py`;
  const [expected, actual] = await Promise.all(
    [reference, cluster].map(async ({ client }) => {
      const { code, output } = await runCase(client, { name: "inspect", script });
      // dockerd does not prune a volume that has options.
      await client.run("docker volume rm --force memory");
      expect(code, output.slice(-2_000)).toBe(0);
      return JSON.parse(output);
    }),
  );
  expect(differences(expected, actual)).toEqual([]);
});

for (const file of readdirSync(CASES).sort()) {
  const { cases }: { cases: readonly Case[] } = await import(join(CASES, file));
  describe(file.replace(".ts", ""), () => {
    for (const each of cases)
      test(each.name, async () => {
        const [expected, actual] = await Promise.all(
          [reference, cluster].map(({ client }) => runCase(client, each)),
        );
        expect(expected).toMatchObject({ code: 0, output: expect.stringMatching(/\S/) });
        expect(actual).toEqual(expected);
      });
  });
}
