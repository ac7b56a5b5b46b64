// A size means the same in every flag and definition, and a plain number keeps its unit.
import { expect, test } from "vitest";
import { parseMaxFlag } from "../../../../src/cli/commands/namespace/max-flags.ts";
import { parseAmounts } from "../../../../src/cli/flags/resource-amounts.ts";
import { megabytes, wholeSize } from "../../../../src/cli/flags/sizes.ts";
import { parseVolumeSize } from "../../../../src/contract/named-volumes.ts";
import { parseChronosJob } from "../../../../src/frameworks/jobs/definitions/chronos.ts";
import { parseJob } from "../../../../src/frameworks/jobs/definitions/parse.ts";
import {
  executorResources,
  persistentVolume,
  resourceLimits,
} from "../../../../src/frameworks/services/definitions/schema/common.ts";
import { newIssues } from "../../../../src/frameworks/shared/definitions/combinators.ts";

const READERS: Readonly<Record<string, (text: string) => unknown>> = {
  "--mem": megabytes,
  "--disk-reserve": wholeSize(2 ** 20, 2 ** 30),
  "--max": (text) => parseMaxFlag(`memory=${text}`)[1],
  "--guarantee": (text) => parseAmounts(`cpus:1;mem:${text}`).mem,
  volume: parseVolumeSize,
  job: (mem) => {
    const job = parseJob({ id: "a", run: { cmd: "x", mem } });
    return job.ok ? job.value.run.mem : undefined;
  },
  Chronos: (disk) => {
    const job = parseChronosJob({ name: "a", command: "x", disk });
    return job.ok ? job.value.run.disk : undefined;
  },
  executorResources: (mem) => executorResources.read({ mem }, "", newIssues())?.mem,
  resourceLimits: (mem) => resourceLimits.read({ mem }, "", newIssues())?.mem,
  persistent: (size) => persistentVolume.read({ size }, "", newIssues())?.size,
};

test.each(Object.entries(READERS))("%s reads sizes", (_, read) => {
  const texts = ["4G", "4096", " 4 GiB ", "4gb", "4096m", "1.1G", "1T", "65536k"];
  expect(texts.map((text) => read(text))).toEqual([4_096, 4_096, 4_096, 4_096, 4_096, 1_127, 2 ** 20, 64]);
  const attempt = (text: string) => {
    try {
      return read(text);
    } catch {
      return undefined;
    }
  };
  expect(["4X", "G", "-4G", "4,5G", ""].filter((text) => attempt(text) !== undefined)).toEqual([]);
});

test("only sizes take a unit", () => {
  expect(megabytes("0.5")).toBe(0.5);
  expect(() => parseAmounts("cpus:4G")).toThrow("not a number");
  expect(() => parseMaxFlag("tasks=4G")).toThrow("is not of the form");
});
