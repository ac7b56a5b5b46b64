// The text that a task's constraints are compared with, for each type of attribute.

export interface TextAttribute {
  readonly name: string;
  readonly text: string;
}

/** Mesos' `Attribute` message. */
export interface TypedAttribute {
  readonly name: string;
  readonly type: string;
  readonly scalar?: { readonly value: number };
  readonly ranges?: { readonly range?: readonly { readonly begin: number; readonly end: number }[] };
  readonly set?: { readonly item?: readonly string[] };
  readonly text?: { readonly value: string };
}

/** Uses Mesos' text format: `1.5`, `[1-3,7-9]`, `{a,b}`. */
export function toTextAttribute({ name, type, scalar, ranges, set, text }: TypedAttribute): TextAttribute {
  switch (type) {
    case "SCALAR":
      return { name, text: String(Math.round((scalar?.value ?? 0) * 1000) / 1000) };
    case "RANGES": {
      const sorted = [...(ranges?.range ?? [])].sort((a, b) => a.begin - b.begin);
      return { name, text: `[${sorted.map(({ begin, end }) => `${begin}-${end}`).join()}]` };
    }
    case "SET":
      return { name, text: `{${[...(set?.item ?? [])].sort().join()}}` };
    default:
      return { name, text: text?.value ?? "" };
  }
}
