// The generated files match the current .proto files.
import { expect, it } from "vitest";
import { staleFiles } from "../../../scripts/generate-contract.ts";

it("src/contract/generated is up to date (npm run generate)", () => {
  expect(staleFiles()).toEqual([]);
});
