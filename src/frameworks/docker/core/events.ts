// Docker's events about containers.
import type { Container, EngineEvent } from "../model.ts";

export function containerEvent(
  { namespace, id, name, definition: { config } }: Container,
  action: string,
  attributes: Readonly<Record<string, string>> = {},
): EngineEvent {
  const all = { ...attributes, ...config.Labels, image: config.Image, name };
  return { namespace, type: "container", action, id, attributes: all };
}
