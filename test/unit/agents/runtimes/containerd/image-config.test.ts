// Parsing of the signals, health checks and platforms in image configs.
import { expect, test } from "vitest";
import { readImage } from "../../../../../src/agents/runtimes/containerd/images/documents.ts";
import { parseSignal } from "../../../../../src/contract/container-options/signals.ts";

test("parses signal names, numbers and real-time signals", () => {
  const valid = ["SIGQUIT", " int\n", "9", "SIGWINCH", "sys", "SIGRTMIN+3", "RTMAX-1", "RTMIN", "SIGCLD"];
  expect(valid.map(parseSignal)).toEqual([3, 2, 9, 28, 31, 37, 63, 34, 17]);
  const invalid = ["", "0", "65", "-9", "SIGFOO", "RTMIN-1", "RTMIN+31", "RTMAX+1"];
  expect(invalid.flatMap((text) => parseSignal(text) ?? [])).toEqual([]);
});

async function settingsOf(document: object) {
  const blob = (digit: string) => ({ mediaType: "", digest: `sha256:${digit.repeat(64)}`, size: 1 });
  const manifest = { config: blob("1"), layers: [blob("2")] };
  const config = { rootfs: { diff_ids: [blob("2").digest] }, ...document };
  const { settings } = await readImage(
    blob("0"),
    { os: "linux", architecture: "amd64" },
    async ({ digest }) => Buffer.from(JSON.stringify(digest.endsWith("0") ? manifest : config)),
  );
  return settings;
}

test("reads a HEALTHCHECK with Docker's defaults and the image's SHELL", async () => {
  const check = async (Healthcheck: unknown, Shell?: readonly string[]) =>
    (await settingsOf({ config: { Healthcheck, Shell, Volumes: null } })).healthCheck;
  expect(await check({ Test: ["CMD", "pg_isready", "-q"], Interval: 0, StartPeriod: 2e9 })).toEqual({
    argv: ["pg_isready", "-q"],
    intervalMs: 30_000,
    timeoutMs: 30_000,
    startPeriodMs: 2_000,
    startIntervalMs: 5_000,
    retries: 3,
  });
  expect((await check({ Test: ["CMD-SHELL", "a || b"] }))?.argv).toEqual(["/bin/sh", "-c", "a || b"]);
  expect((await check({ Test: ["CMD-SHELL", "a"] }, ["bash", "-ec"]))?.argv).toEqual(["bash", "-ec", "a"]);
  for (const none of [{ Test: ["NONE"] }, { Test: [] }, {}, null]) expect(await check(none)).toBeUndefined();
});

test("rejects another operating system, and warns about another architecture", async () => {
  await expect(settingsOf({ os: "windows" })).rejects.toThrow("the image is for windows");
  expect((await settingsOf({ os: "linux", architecture: "arm64" })).warning).toContain("built for arm64");
  expect((await settingsOf({ os: "linux", architecture: "amd64" })).warning).toBeUndefined();
});
