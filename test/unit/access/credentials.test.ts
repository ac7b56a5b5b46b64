import { createHash } from "node:crypto";
import { expect, test } from "vitest";
import { callerBySecret, credentialsOfJson, credentialsOfLines } from "../../../src/access/credentials.ts";

const digest = (text: string): string => createHash("sha256").update(text).digest("hex");
const lines = (...texts: readonly string[]) => texts.map((text, i) => ({ text, number: i + 1 }));

test("parses the line format and the JSON format to the same principals", () => {
  const json = [
    { principal: "web", secret: "s3cret" },
    { principal: "kim", secret: "pa ss", role: "viewer" },
  ];
  for (const file of [
    credentialsOfJson({ credentials: json }, digest),
    credentialsOfJson(json, digest),
    credentialsOfLines(lines("web s3cret", "kim\tother viewer"), digest),
  ]) {
    if (!file.ok) throw new Error(file.error);
    expect(callerBySecret(file.value, "web", "s3cret", digest)).toEqual({ name: "web", isBySecret: true });
    expect(callerBySecret(file.value, "web", "S3cret", digest)).toBeNull();
    expect(callerBySecret(file.value, "eve", "s3cret", digest)).toBeNull();
    expect(file.value.get("kim")?.role).toBe("viewer");
  }
});

test.each([
  [credentialsOfLines(lines("web s3cret", "lonely"), digest), "line 2"],
  [credentialsOfLines(lines("web s3cret boss"), digest), "the role must be one of admin"],
  [credentialsOfLines(lines("web s3cret", "web other"), digest), "listed twice"],
  [credentialsOfLines(lines("a:b s3cret"), digest), "not allow a colon"],
  [credentialsOfJson({}, digest), '"credentials" is missing'],
  [credentialsOfJson([{ principal: "web", secret: 7 }], digest), "credential 1"],
  [credentialsOfJson([{ principal: "web", secret: "" }], digest), "its secret is empty"],
])("reports an invalid file without revealing its secrets", (read, words) => {
  const error = read.ok ? "" : read.error;
  expect(error).toContain(words);
  expect(error).not.toMatch(/s3cret|other/);
});

test.each([
  [[], "no credentials"],
  [null, '"credentials" is missing'],
  [[null], "credential 1"],
  [[{ principal: 7, secret: "s3cret" }], "credential 1"],
  [[{ principal: "", secret: "s3cret" }], "its name is empty"],
])("rejects the JSON file %j", (json, message) => {
  expect(credentialsOfJson(json, digest)).toEqual({ ok: false, error: expect.stringContaining(message) });
});

test("rejects a line with more than three fields", () => {
  expect(credentialsOfLines(lines("web s3cret admin extra"), digest).ok).toBe(false);
});
