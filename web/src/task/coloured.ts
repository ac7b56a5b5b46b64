// A line of what a task has written, as text: colours and weights stay, for that line; everything else that a terminal would obey
// is dropped, and what cannot be seen is shown.

export interface Piece {
  readonly text: string;
  /** Such as `bold fg-1`; "" for plain text. */
  readonly look: string;
}

/** Select Graphic Rendition, which moves nothing; other control sequences, texts for the terminal, and lone escapes. */
const ESCAPES =
  // biome-ignore lint/suspicious/noControlCharactersInRegex: they are what is looked for
  /\u001b\[([\d;:]*)m|\u001b\[[0-?]*[ -/]*[@-~]|\u001b[\]PX^_][^\u0007\u001b]*(?:\u0007|\u001b\\|$)|\u001b[ -/]*[0-~]?/g;
// biome-ignore lint/suspicious/noControlCharactersInRegex: the same
const UNSEEN = /[\u0000-\u0008\u000b-\u001f\u007f]/g;
/** Where Unicode has pictures of control characters. */
const PICTURES = 0x2400;
const DELETE = 0x7f;

export function coloured(line: string): readonly Piece[] {
  // A carriage return alone would let a line cover the one before: it begins another.
  const text = line.replace(/\r+$/, "").replaceAll("\r", "\n");
  const pieces: Piece[] = [];
  let look: Look = {};
  let from = 0;
  const add = (to: number): void => {
    if (to > from) pieces.push({ text: seen(text.slice(from, to)), look: nameOf(look) });
  };
  for (const found of text.matchAll(ESCAPES)) {
    add(found.index);
    from = found.index + found[0].length;
    if (found[1] !== undefined) look = changed(look, found[1]);
  }
  add(text.length);
  return pieces;
}

function seen(text: string): string {
  return text.replace(UNSEEN, (character) => {
    const code = character.charCodeAt(0);
    return String.fromCharCode(code === DELETE ? PICTURES + 0x21 : PICTURES + code);
  });
}

interface Look {
  readonly weight?: "bold" | "dim";
  readonly isUnderlined?: boolean;
  /** 0 to 15. */
  readonly front?: number;
  readonly back?: number;
}

function nameOf({ weight, isUnderlined, front, back }: Look): string {
  return [
    ...(weight === undefined ? [] : [weight]),
    ...(isUnderlined === true ? ["underlined"] : []),
    ...(front === undefined ? [] : [`fg-${front}`]),
    ...(back === undefined ? [] : [`bg-${back}`]),
  ].join(" ");
}

/** @param codes such as `1;31` */
function changed(look: Look, codes: string): Look {
  const all = codes.split(/[;:]/).map(Number);
  for (let at = 0; at < all.length; at++) {
    const code = all[at] ?? 0;
    if (code === 38 || code === 48) {
      const { colour, length } = extended(all.slice(at + 1));
      const part = code === 38 ? "front" : "back";
      if (colour !== null) look = { ...look, [part]: colour };
      at += length;
    } else look = simple(look, code);
  }
  return look;
}

function simple(look: Look, code: number): Look {
  const { weight: _weight, ...light } = look;
  const { front: _front, ...uncoloured } = look;
  const { back: _back, ...clear } = look;
  if (code === 0) return {};
  if (code === 1 || code === 2) return { ...look, weight: code === 1 ? "bold" : "dim" };
  if (code === 22) return light;
  if (code === 4 || code === 24) return { ...look, isUnderlined: code === 4 };
  if (code >= 30 && code <= 37) return { ...look, front: code - 30 };
  if (code >= 90 && code <= 97) return { ...look, front: code - 82 };
  if (code === 39) return uncoloured;
  if (code >= 40 && code <= 47) return { ...look, back: code - 40 };
  if (code >= 100 && code <= 107) return { ...look, back: code - 92 };
  return code === 49 ? clear : look;
}

/** One of 256 colours (`5;N`), or of all (`2;R;G;B`): the nearest of the 16 that fit the page, light or dark. */
function extended(rest: readonly number[]): { readonly colour: number | null; readonly length: number } {
  const [form, first = 0, second = 0, third = 0] = rest;
  if (form === 2) return { colour: nearest([first, second, third]), length: 4 };
  if (form !== 5) return { colour: null, length: 0 };
  return { colour: first < 16 ? first : nearest(ofPalette(first)), length: 2 };
}

/** A cube of 6 by 6 by 6 colours from 16 on, then greys. Parts from 0 to 255. */
function ofPalette(index: number): readonly number[] {
  const place = index - 16;
  if (index >= 232) return [0, 0, 0].fill((index - 232) * 10 + 8);
  return [Math.floor(place / 36), Math.floor(place / 6) % 6, place % 6].map((part) => part * 51);
}

function nearest(parts: readonly number[]): number {
  const strongest = parts.reduce((max, part) => Math.max(max, part));
  if (strongest < 48) return 0;
  const hue = parts.reduce((sum, part, at) => sum + (part > strongest * 0.6 ? 1 << at : 0), 0);
  return hue + (strongest > 192 ? 8 : 0);
}
