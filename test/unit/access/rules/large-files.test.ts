// The limits on the size of the ACL and credentials files.
import { expect, test } from "vitest";
import { ACL_RULES_MAX, parseAcls } from "../../../../src/access/acls.ts";
import { CREDENTIALS_MAX, parseCredentialsJson } from "../../../../src/access/credentials.ts";
import { err } from "../../../../src/kernel/result.ts";

test("the rules of all actions count toward one limit", () => {
  const rules = (count: number) => Array(count).fill({ principals: "ANY", users: "ANY" });
  const parse = (more: number) => parseAcls({ run_tasks: rules(ACL_RULES_MAX - 1), view_tasks: rules(more) });
  expect(parse(1).ok).toBe(true);
  expect(parse(2)).toEqual(err("there are more than 100000 rules (ACL_RULES_MAX)"));
});

test("credentials are limited in number", () => {
  const list = Array.from({ length: CREDENTIALS_MAX + 1 }, (_, at) => ({ principal: `${at}`, secret: "s" }));
  expect(parseCredentialsJson(list.slice(1), String).ok).toBe(true);
  expect(parseCredentialsJson(list, String)).toEqual(err("it has more than 100000 credentials"));
});
