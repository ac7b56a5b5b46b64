// The --domain of masters and agents.
import { describe, expect, it } from "vitest";
import { domainInfo, parseDomain } from "../../../../src/host/config/domain.ts";

const DOMAIN = { region: "eu", zone: "eu-1" };
const JSON_TEXT = JSON.stringify(domainInfo(DOMAIN));
describe("--domain", () => {
  it("accepts Mesos' JSON format and the shorthand from its documentation", () => {
    const short = '{"fault_domain": {"region": "eu", "zone": "eu-1"}}';
    for (const text of [JSON_TEXT, short]) {
      expect(parseDomain(text), text).toEqual(DOMAIN);
    }
  });

  it.each([
    ["{", "not a JSON object"],
    ["{}", "has no fault_domain"],
    ['{"fault_domain":{"region":{"name":"eu"}}}', "the zone must be a name"],
    ['{"fault_domain":{"region":{"name":""},"zone":{"name":"z"}}}', "the region must be a name"],
    [`{"fault_domain":{"region":"${"x".repeat(257)}","zone":"z"}}`, "1 to 256 characters"],
  ])("rejects %s with a helpful error", (text, message) => {
    expect(() => parseDomain(text)).toThrow(message);
  });
});
