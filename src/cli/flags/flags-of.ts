// Derives the type of a command's flags from its settings, so that each flag is declared once.
import type { Setting } from "./setting-values.ts";

/**
 * The values that commander passes to an action. Declare the settings `as const satisfies readonly Setting[]`: an element
 * whose type is only `Setting` adds no field.
 */
export type FlagsOf<Settings extends readonly Setting[]> = {
  readonly [Each in Extract<Settings[number], AlwaysSet> as NameOf<Each["flags"]>]: ValueOf<Each>;
} & {
  readonly [Each in Exclude<Settings[number], AlwaysSet> as NameOf<Each["flags"]>]?: ValueOf<Each>;
};

type AlwaysSet = { readonly default: unknown } | { readonly flags: `--no-${string}` };

/** `-d, --data-dir <path>` sets `dataDir`, and `--no-stdin` sets `stdin`. */
type NameOf<Flags> = Flags extends `${string}--${infer Rest}`
  ? CamelCase<Rest extends `${infer Name} ${string}` ? Name : Rest extends `no-${infer Name}` ? Name : Rest>
  : never;

type CamelCase<Name extends string> = Name extends `${infer First}-${infer Rest}`
  ? `${First}${Capitalize<CamelCase<Rest>>}`
  : Name;

/** A flag whose argument is optional is true without one. */
type ValueOf<Each> =
  | (Each extends { readonly separator: string } ? readonly ArgumentOf<Each>[] : ArgumentOf<Each>)
  | (Each extends { readonly flags: `${string} [${string}` } ? true : never);

type ArgumentOf<Each> = Each extends { readonly choices: readonly (infer Choice)[] }
  ? Choice
  : Each extends { readonly parse: (...args: never) => infer Value }
    ? Value
    : Each extends { readonly flags: `${string} ${"<" | "["}${string}` }
      ? string
      : boolean;
