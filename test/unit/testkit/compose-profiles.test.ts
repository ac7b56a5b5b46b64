// A Compose file with profiles loads with the services that Compose would start.
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { parse } from "yaml";
import { readComposeFile } from "../../../src/testkit/stacks/compose-file.ts";

const FILE = `services:
  debug: &tool { image: shell, profiles: [debug], environment: &shared { profiles: kept } }
  trace: { <<: *tool }
  seed: { <<: [*tool], profiles: [setup, demo] }
  web: { image: nginx, environment: *shared }
`;

test.each([
  ["", ["web"]],
  ["other, demo", ["seed", "web"]],
  ["debug", ["debug", "trace", "web"]],
  ["*", ["debug", "trace", "seed", "web"]],
])("COMPOSE_PROFILES=%j starts %j", async (profiles, names) => {
  const directory = await mkdtemp(join(tmpdir(), "tepui-profiles-"));
  onTestFinished(() => rm(directory, { recursive: true }));
  vi.stubEnv("COMPOSE_PROFILES", profiles);
  await writeFile(join(directory, "compose.yaml"), FILE);
  const file = await readComposeFile(join(directory, "compose.yaml"), "shop");
  const service = (name: string) => ({
    image: name === "web" ? "nginx" : "shell",
    environment: { profiles: "kept" },
  });
  expect(parse(file?.text ?? "", { merge: true }).services).toEqual(
    Object.fromEntries(names.map((name) => [name, service(name)])),
  );
  expect(file?.warnings.join().includes("does not enable")).toBe(profiles !== "*");
});
