// A config file is stored once, before its first user and until its last one is gone.
import { expect, test } from "vitest";
import { ConfigStore, configKeyOf } from "../../../../src/frameworks/runtime/config-store.ts";

const text = { containerPath: "/a", content: "\ufeffé\r\n" };
const binary = { containerPath: "/b", content: "AP8=", encoding: "base64" } as const;
const definition = (...configs: readonly object[]) => JSON.stringify({ env: { configs: "[" }, configs });

test("entries share a file, and a new term reads them back unchanged", () => {
  const stored = new Map<string, string>();
  const reopen = () => new ConfigStore([...stored].map(([key, value]) => ({ key, value, version: 1 })));
  let configs = reopen();
  const write = (key: string, value: string | undefined) => {
    const writes = [...configs.split([[key, value]])].flat();
    for (const [each, written] of writes) {
      if (written === undefined) stored.delete(each);
      else stored.set(each, String(written));
    }
    return writes.map(([each]) => each);
  };
  expect(write("v1", definition(text))).toEqual([configKeyOf(text), "v1"]);
  expect(write("v2", definition(text, binary))).toEqual([configKeyOf(binary), "v2"]);
  expect(stored.get("v2")).not.toContain(binary.content);
  configs = reopen();
  expect(configs.entries.map(({ value }) => JSON.parse(value).configs)).toEqual([[text], [text, binary]]);
  expect(write("v2", definition(text, binary))).toEqual(["v2"]);
  expect(write("v2", undefined)).toEqual(["v2", configKeyOf(binary)]);
  write("v1", undefined);
  expect([...stored]).toEqual([]);
});
