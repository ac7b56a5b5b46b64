// Finds the host names whose requests a Traefik rule can match.
import { isHostName } from "../../../kernel/declarations/claims.ts";

/** Undefined if the expression can match any host. */
type Hosts = readonly string[] | undefined;

export const STRING = /`[^`]*`|"(?:\\.|[^"\\])*"/g;
const TOKEN = new RegExp(`\\w+\\s*\\((?:${STRING.source}|[\\s,])*\\)|&&|\\|\\||\\S`, "g");
const NESTING_MAX = 100;

/** As in Go, `!` binds most tightly, and `&&` more tightly than `||`. What the parser does not know can match any host. */
export function hostsOfRule(rule: string): Hosts {
  const tokens = (rule.match(TOKEN) ?? []).reverse();
  const operands = (operator: string, operand: () => Hosts): readonly Hosts[] => {
    const all = [operand()];
    while (tokens.at(-1) === operator && tokens.pop() !== undefined) all.push(operand());
    return all;
  };
  const either = (depth: number): Hosts => {
    const all = operands("||", () => both(depth));
    return all.includes(undefined) ? undefined : all.flatMap((each) => each ?? []);
  };
  const both = (depth: number): Hosts => operands("&&", () => term(depth)).find((each) => each !== undefined);
  const term = (depth: number): Hosts => {
    const token = depth < NESTING_MAX ? (tokens.pop() ?? "") : "";
    if (token === "!") return void term(depth + 1);
    if (token !== "(") return hostsOfMatcher(token);
    const hosts = either(depth + 1);
    return tokens.pop() === ")" ? hosts : undefined;
  };
  const hosts = either(0);
  return tokens.length === 0 ? hosts : undefined;
}

/** Traefik ignores case and a final dot. Its v2 syntax allows several names. */
function hostsOfMatcher(matcher: string): Hosts {
  if (!/^host\s*\(/i.test(matcher)) return undefined;
  const names = (matcher.match(STRING) ?? []).map((text) =>
    text
      .slice(1, -1)
      .toLowerCase()
      .replace(/\.$/, "")
      .replace(/^\*\*\./, "*."),
  );
  return names.length > 0 && names.every(isHostName) ? names : undefined;
}
