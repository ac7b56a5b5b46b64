// The container in which a build runs.
import { expect, test } from "vitest";
import { createBuilderContainer } from "../../../../../src/frameworks/docker/build/builder.ts";
import { testEngine } from "../containers/engine.ts";

test("its name says that it is a builder", async () => {
  const { engine, caller } = testEngine({ policy: { userNamespaces: true } });
  const { container } = await createBuilderContainer(engine, caller, "buildkit", { HostConfig: {} });
  expect(container.name).toMatch(/^tepui-builder-[\da-f]{12}$/);
});
