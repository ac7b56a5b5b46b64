// Reads the fields of network and endpoint objects. As in Go, names are case-insensitive and null is the zero value.
import { isMessageObject } from "../../../kernel/is-object.ts";
import { EngineError } from "../http/errors.ts";

function isZero(value: unknown): boolean {
  return typeof value === "object" && value !== null ? Object.values(value).every(isZero) : !value;
}

export class Fields {
  readonly #path: string;
  readonly #values: ReadonlyMap<string, unknown>;

  /** @param path the object's name in messages; "" for the body */
  constructor(value: unknown, path = "") {
    if (value != null && (!isMessageObject(value) || Array.isArray(value)))
      throw new EngineError(400, `invalid JSON: ${path} must be an object`);
    this.#path = path === "" ? "" : `${path}.`;
    this.#values = new Map(Object.entries(value ?? {}).map(([name, each]) => [name.toLowerCase(), each]));
  }

  get(name: string): unknown {
    return this.#values.get(name.toLowerCase()) ?? undefined;
  }

  /** Go clients send zero values for the fields that they do not use. */
  isSet(name: string): boolean {
    return !isZero(this.get(name));
  }

  refuse(name: string, reason: string): void {
    if (this.isSet(name)) throw new EngineError(400, `${this.#path}${name} is not supported: ${reason}`);
  }

  object(name: string): Fields {
    return new Fields(this.get(name), `${this.#path}${name}`);
  }

  text(name: string): string {
    const value = this.get(name) ?? "";
    return typeof value === "string" ? value : this.#invalid(name, "a string");
  }

  boolean(name: string): boolean {
    const value = this.get(name) ?? false;
    return typeof value === "boolean" ? value : this.#invalid(name, "a boolean");
  }

  texts(name: string): readonly string[] {
    const value = this.get(name) ?? [];
    const isValid = Array.isArray(value) && value.every((each) => typeof each === "string");
    return isValid ? value : this.#invalid(name, "a list of strings");
  }

  textMap(name: string): Readonly<Record<string, string>> {
    this.object(name);
    return Object.fromEntries(
      Object.entries(this.get(name) ?? {}).map(([key, value]) =>
        value === null || typeof value === "string"
          ? [key, value ?? ""]
          : this.#invalid(name, "an object of strings"),
      ),
    );
  }

  #invalid(name: string, expected: string): never {
    throw new EngineError(400, `invalid JSON: ${this.#path}${name} must be ${expected}`);
  }
}
