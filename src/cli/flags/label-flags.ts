// The flag `--label`, and other flags that take NAME=VALUE.
import { InvalidArgumentError } from "commander";
import { unknownLabels } from "../../contract/labels.ts";
import { printNotice } from "../output/terminal.ts";
import { repeatable, type Setting } from "./settings.ts";

export type Pair = readonly [string, string];
type Labels = Readonly<Record<string, string>>;

export const labelSetting = {
  flags: "--label <name=value>",
  description: "set a label; repeatable",
  parse: repeatable(parsePair),
} as const satisfies Setting;

export function parsePair(text: string): Pair {
  const at = text.indexOf("=");
  if (at < 1) throw new InvalidArgumentError("Expected NAME=VALUE.");
  return [text.slice(0, at), text.slice(at + 1)];
}

export function warnOfUnknownLabels(name: string, labels: Labels | undefined, stored?: Labels): void {
  for (const { label, message } of unknownLabels(labels, stored))
    printNotice(`${name}: label ${label} ${message}`);
}
