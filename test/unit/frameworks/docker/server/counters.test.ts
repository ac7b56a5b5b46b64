// The kernel's formats behind `docker stats`. A machine has only one cgroup version to test with.
import { expect, test } from "vitest";
import { parseDisks, parseInterfaces } from "../../../../../src/agents/runtimes/cgroups/inspection.ts";

test("disk counters of cgroup v1 and v2", () => {
  const expected = [
    { major: 8, minor: 16, readBytes: 1, writtenBytes: 2 },
    { major: 8, minor: 1, readBytes: 30, writtenBytes: 40 },
  ];
  expect(
    parseDisks("8:16 Read 1\n8:16 Write 2\n8:16 Total 3\n8:1 Read 30\n8:1 Write 40\nTotal 73\n"),
  ).toEqual(expected);
  expect(parseDisks("8:16 rbytes=1 wbytes=2 rios=9\n8:1 rbytes=30 wbytes=40 rios=9\n")).toEqual(expected);
});

test("interface counters omit loopback", () => {
  const row = "1 2 3 4 0 0 0 0  5 6 7 8 0 0 0 0";
  expect(parseInterfaces(`Inter-| Receive\n face |bytes\n    lo: ${row}\n  eth0:${row}\n`)).toEqual({
    eth0: {
      received: { bytes: 1, packets: 2, errors: 3, dropped: 4 },
      sent: { bytes: 5, packets: 6, errors: 7, dropped: 8 },
    },
  });
});
