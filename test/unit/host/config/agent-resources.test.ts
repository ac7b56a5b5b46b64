// Parsing of an agent's `--resources` and `--attributes`.
import { describe, expect, it } from "vitest";
import { agentResources, parseAttributes } from "../../../../src/host/config/agent-resources.ts";

const MACHINE = {
  hostname: "h",
  ip: "127.0.0.1",
  cpus: 4,
  memMb: 1_024,
  diskMb: 2_048,
  ports: { begin: 31_000, end: 32_000 },
};

function cpusOf(configured: string | null): readonly unknown[] {
  return agentResources(MACHINE, configured).filter(({ name }) => name === "cpus");
}

describe("--resources", () => {
  it("overrides detected resources by name", () => {
    const names = agentResources(MACHINE, "cpus:1").map(({ name }) => name);
    expect(cpusOf("cpus:1")).toEqual([{ name: "cpus", type: "SCALAR", scalar: { value: 1 }, role: "*" }]);
    expect(names).toContain("mem");
  });

  it.each([
    ["as text", "cpus(dev):1;cpus:2"],
    [
      "as JSON",
      JSON.stringify([
        { name: "cpus", type: "SCALAR", scalar: { value: 2 } },
        {
          name: "cpus",
          type: "SCALAR",
          scalar: { value: 1 },
          reservations: [{ type: "STATIC", role: "dev" }],
        },
      ]),
    ],
  ])("supports static reservations, %s", (_how, configured) => {
    expect(cpusOf(configured)).toEqual([
      { name: "cpus", type: "SCALAR", scalar: { value: 2 }, role: "*" },
      { name: "cpus", type: "SCALAR", scalar: { value: 1 }, role: "dev" },
    ]);
  });

  it("reports a parse error", () => {
    expect(() => agentResources(MACHINE, "[{}]")).toThrow(/^--resources: /);
    expect(() => agentResources(MACHINE, "[1")).toThrow(/^--resources: /);
    expect(() => agentResources(MACHINE, "cpus():1")).toThrow(
      "--resources: Resource 'cpus': the role is missing",
    );
  });

  it.each([
    ["cpu:4;memory:100", /"cpu" is not a standard .* "cpus"\?; "memory" is not a standard .* "mem"\?$/],
    ["CPUS:4", /"cpus"/],
    ["dsik:100", /"disk"/],
    ["port:[1-2]", /"ports"/],
    ["gpu:1", /"gpus"/],
    ['[{"name":"cpu","type":"SCALAR","scalar":{"value":4}}]', /"cpus"/],
    ["ports:31000", /ports:\[31000-32000\]/],
    ["cpus:4,mem:100", /separated by ";"$/],
    ["cpus:4 mem:100", /separated by ";"$/],
  ])("rejects %s with a hint", (configured, message) => {
    expect(() => agentResources(MACHINE, configured)).toThrow(message);
  });

  it.each(["licenses:5", "tpus:4", "npus:4", "gps:1", "network_bandwidth:100", "zones:{a,b}"])(
    "accepts %s as a custom resource",
    (configured) => {
      expect(agentResources(MACHINE, configured)).toHaveLength(5);
    },
  );
});

describe("--attributes", () => {
  it("rejects comma-separated attributes instead of parsing them as one", () => {
    expect(() => parseAttributes("rack:r1,zone:z1")).toThrow(/separated by ";"$/);
  });

  it.each(["rack:r1, second row", "urls:http://a:1,http://b:2", "at:12:30,late:yes"])(
    "parses %s as a text value with a comma",
    (text) => {
      expect(parseAttributes(text)).toMatchObject([{ type: "TEXT" }]);
    },
  );
});
