// The check of the ARP table's size.
import { expect, test } from "vitest";
import { neighborFindings } from "../../../../src/host/doctor/neighbor-table.ts";

test("warns if the agents in the host's own subnets fill more than half of the ARP table", () => {
  const peers = Array.from({ length: 4_000 }, (_, i) => `10.0.${i >> 8}.${i & 255}`);
  expect(neighborFindings(peers, ["10.0.0.0/23"], 1_024)).toEqual([]);
  expect(neighborFindings(peers, ["10.0.0.0/16"], 1_024)).toMatchObject([
    { status: "warning", commands: [expect.stringContaining("gc_thresh3=16000")] },
  ]);
  expect(neighborFindings(peers, ["10.0.0.0/16"], 16_000)).toEqual([]);
});
