// An instance's demand allows exactly the agents on which the instance launches.
import { expect, test } from "vitest";
import { VolumePlacement } from "../../../../../src/contract/named-volumes.ts";
import { needsOf } from "../../../../../src/frameworks/sdk/placement/needs.ts";
import { checkOffer, offerForVolumes } from "../../../../../src/frameworks/sdk/placement/offer.ts";
import { describeInstance, withPeers } from "../../../../../src/frameworks/services/placement/demand.ts";
import { peersAmong } from "../../../../../src/frameworks/services/placement/spec-constraints.ts";
import { placeOf } from "../../../../../src/frameworks/shared/placement/place-of.ts";
import { seededRandom } from "../../../../../src/kernel/random.ts";
import { matchRegex } from "../../../../../src/placement/constraints/regex.ts";
import { app, instance, offered, PLAIN, place, text } from "./samples.ts";

const CONTEXT = { wallMs: 0, matches: matchRegex };
const RACKS = ["r1", "r2", "r3", undefined];

function offerIn(rack: string | undefined, id: string) {
  return offered(PLAIN, {
    agent_id: { value: id },
    hostname: id,
    attributes: rack === undefined ? [] : [text("rack", rack)],
  });
}

test.each([
  ["UNIQUE"],
  ["MAX_PER", "2"],
  ["MAX_PER", "0"],
  ["GROUP_BY"],
  ["GROUP_BY", "3"],
  ["CLUSTER"],
  ["CLUSTER", "r2"],
])("rack %s %s", (...rule) => {
  const spec = app({ constraints: [["rack", ...rule]] });
  const random = seededRandom(rule.join());
  for (let round = 0; round < 100; round++) {
    const racks = Array.from({ length: round % 6 }, () => RACKS[random.uint32() % RACKS.length]);
    const peers = racks.map((rack, at) => instance({ place: placeOf(offerIn(rack, `a${at}`).offer) }));
    const needs = needsOf(withPeers(describeInstance(spec, undefined), peersAmong(spec, peers)));
    const offers = RACKS.map((rack) => offerIn(rack, "new"));
    expect(
      offers.map((offer) => checkOffer(needs, offer, CONTEXT) === null),
      `peers in ${racks}`,
    ).toEqual(offers.map((offer) => place(spec, offer, { peers }).kind === "placed"));
  }
});

test("a new named volume needs disk space in addition to that of its task", () => {
  const volumes = new VolumePlacement({ volumes: [], unsupportedAgents: [] });
  const check = (disk: number) =>
    volumes.check(
      [{ name: "data", sizeMb: 4_000 }],
      offerForVolumes(offered(), needsOf({ resources: { disk } })),
    );
  expect([6_000, 6_001].map(check)).toEqual([null, "A new volume needs 4000 MB of unreserved disk"]);
});
