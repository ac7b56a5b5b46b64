// Parses ANSI escape sequences in one line of task output. Colors and text styles are kept for that line, all other sequences are
// dropped, and control characters are made visible.

export interface StyledText {
  readonly text: string;
  /** CSS classes such as `bold fg-1`; "" for plain text. */
  readonly className: string;
}

/** Matches, in this order: SGR (styles), other CSI sequences, control strings such as OSC, and any other escape. */
const ESCAPES =
  // biome-ignore lint/suspicious/noControlCharactersInRegex: matching them is the purpose
  /\u001b\[([\d;:]*)m|\u001b\[[0-?]*[ -/]*[@-~]|\u001b[\]PX^_][^\u0007\u001b]*(?:\u0007|\u001b\\|$)|\u001b[ -/]*[0-~]?/g;
// biome-ignore lint/suspicious/noControlCharactersInRegex: matching them is the purpose
const CONTROL_CHARACTERS = /[\u0000-\u0008\u000b-\u001f\u007f]/g;
/** The start of Unicode's Control Pictures block. */
const CONTROL_PICTURES = 0x2400;
const DELETE = 0x7f;

export function parseAnsi(line: string): readonly StyledText[] {
  // A lone carriage return would overwrite the text before it, so it starts a new line instead.
  const text = line.replace(/\r+$/, "").replaceAll("\r", "\n");
  const segments: StyledText[] = [];
  let style: Style = {};
  let from = 0;
  const add = (to: number): void => {
    if (to > from)
      segments.push({ text: showControlCharacters(text.slice(from, to)), className: toClassName(style) });
  };
  for (const match of text.matchAll(ESCAPES)) {
    add(match.index);
    from = match.index + match[0].length;
    if (match[1] !== undefined) style = applyCodes(style, match[1]);
  }
  add(text.length);
  return segments;
}

function showControlCharacters(text: string): string {
  return text.replace(CONTROL_CHARACTERS, (character) => {
    const code = character.charCodeAt(0);
    return String.fromCharCode(code === DELETE ? CONTROL_PICTURES + 0x21 : CONTROL_PICTURES + code);
  });
}

interface Style {
  readonly weight?: "bold" | "dim";
  readonly isUnderlined?: boolean;
  /** Palette indexes from 0 to 15. */
  readonly foreground?: number;
  readonly background?: number;
}

function toClassName({ weight, isUnderlined, foreground, background }: Style): string {
  return [
    ...(weight === undefined ? [] : [weight]),
    ...(isUnderlined === true ? ["underlined"] : []),
    ...(foreground === undefined ? [] : [`fg-${foreground}`]),
    ...(background === undefined ? [] : [`bg-${background}`]),
  ].join(" ");
}

/** @param codes such as `1;31` */
function applyCodes(style: Style, codes: string): Style {
  const values = codes.split(/[;:]/).map(Number);
  for (let i = 0; i < values.length; i++) {
    const code = values[i] ?? 0;
    if (code === 38 || code === 48) {
      const { color, length } = parseExtendedColor(values.slice(i + 1));
      const layer = code === 38 ? "foreground" : "background";
      if (color !== null) style = { ...style, [layer]: color };
      i += length;
    } else style = applyCode(style, code);
  }
  return style;
}

function applyCode(style: Style, code: number): Style {
  const { weight: _weight, ...withoutWeight } = style;
  const { foreground: _foreground, ...withoutForeground } = style;
  const { background: _background, ...withoutBackground } = style;
  if (code === 0) return {};
  if (code === 1 || code === 2) return { ...style, weight: code === 1 ? "bold" : "dim" };
  if (code === 22) return withoutWeight;
  if (code === 4 || code === 24) return { ...style, isUnderlined: code === 4 };
  if (code >= 30 && code <= 37) return { ...style, foreground: code - 30 };
  if (code >= 90 && code <= 97) return { ...style, foreground: code - 82 };
  if (code === 39) return withoutForeground;
  if (code >= 40 && code <= 47) return { ...style, background: code - 40 };
  if (code >= 100 && code <= 107) return { ...style, background: code - 92 };
  return code === 49 ? withoutBackground : style;
}

/** Maps a 256-color (`5;N`) or RGB (`2;R;G;B`) code to the nearest of the 16 colors that the light and dark themes define. */
function parseExtendedColor(rest: readonly number[]): {
  readonly color: number | null;
  readonly length: number;
} {
  const [mode, first = 0, second = 0, third = 0] = rest;
  if (mode === 2) return { color: nearestColor([first, second, third]), length: 4 };
  if (mode !== 5) return { color: null, length: 0 };
  return { color: first < 16 ? first : nearestColor(paletteToRgb(first)), length: 2 };
}

/** Indexes from 16 form a 6×6×6 color cube, followed by grays. Returns RGB values from 0 to 255. */
function paletteToRgb(index: number): readonly number[] {
  const cubeIndex = index - 16;
  if (index >= 232) return [0, 0, 0].fill((index - 232) * 10 + 8);
  return [Math.floor(cubeIndex / 36), Math.floor(cubeIndex / 6) % 6, cubeIndex % 6].map(
    (channel) => channel * 51,
  );
}

function nearestColor(rgb: readonly number[]): number {
  const strongest = rgb.reduce((max, channel) => Math.max(max, channel));
  if (strongest < 48) return 0;
  const hue = rgb.reduce((sum, channel, i) => sum + (channel > strongest * 0.6 ? 1 << i : 0), 0);
  return hue + (strongest > 192 ? 8 : 0);
}
