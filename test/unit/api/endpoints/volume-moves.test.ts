// The validation of a request to move a volume.
// Guards: data.
import { expect, test } from "vitest";
import { call } from "../support/client.ts";
import { startApi } from "../support/fixture.ts";

test.each(["force", "dryRun"])('a move is refused if %s is the string "false"', async (field) => {
  const { port } = await startApi();
  expect(await call(port, "/tepui/v1/volumes/move?name=data", { [field]: "false" })).toMatchObject({
    status: 400,
    text: `"${field}" must be true or false`,
  });
});
